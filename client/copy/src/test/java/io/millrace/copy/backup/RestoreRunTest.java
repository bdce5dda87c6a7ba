package io.millrace.copy.backup;

import static org.assertj.core.api.Assertions.assertThat;

import io.millrace.client.admin.TopicDescription;
import java.util.List;
import java.util.Optional;
import java.util.OptionalInt;
import java.util.OptionalLong;
import org.junit.jupiter.api.Test;

class RestoreRunTest {
    @Test
    void sizeForRetentionIncludesTheRemoteLog() {
        assertThat(sizeWith1000RemoteBytes(OptionalLong.of(10))).isEqualTo(1_010);
        assertThat(sizeWith1000RemoteBytes(OptionalLong.empty())).isEqualTo(Long.MAX_VALUE);
    }

    private static long sizeWith1000RemoteBytes(OptionalLong localBytes) {
        var remote = new TopicDescription.RemoteLogDescription(5, 5, 1_000, 0, 0, 0, Optional.empty());
        OptionalLong none = OptionalLong.empty();
        return RestoreRun.sizeBytesMax(new TopicDescription.PartitionDescription(
                0, List.of(1), OptionalInt.of(1), 1, none, none, localBytes, List.of(1), Optional.of(remote)));
    }
}
