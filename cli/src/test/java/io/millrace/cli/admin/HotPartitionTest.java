package io.millrace.cli.admin;

import static org.assertj.core.api.Assertions.assertThat;

import io.millrace.client.admin.TopicDescription.PartitionDescription;
import java.util.ArrayList;
import java.util.List;
import java.util.Optional;
import java.util.OptionalInt;
import java.util.OptionalLong;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;

class HotPartitionTest {
    @ParameterizedTest
    @CsvSource({"0 10000, 1", "0 9999, -1", "30000 5000 15000, 0", "29999 5000 15000, -1", "50000, -1", "50000 0 ?, -1"
    })
    void hotPartitionNeedsVolumeSkewAndAllHighWatermarks(String highWatermarks, int expected) {
        List<PartitionDescription> partitions = new ArrayList<>();
        OptionalLong unknown = OptionalLong.empty();
        for (String text : highWatermarks.split(" ", -1)) {
            OptionalLong end = text.equals("?") ? unknown : OptionalLong.of(Long.parseLong(text));
            partitions.add(new PartitionDescription(
                    partitions.size(),
                    List.of(1),
                    OptionalInt.of(1),
                    1,
                    unknown,
                    end,
                    unknown,
                    List.of(1),
                    Optional.empty()));
        }
        assertThat(HotPartition.find(partitions).map(HotPartition::partition).orElse(-1))
                .isEqualTo(expected);
    }
}
