package io.millrace.cli.admin;

import static org.assertj.core.api.Assertions.assertThat;

import io.millrace.protocol.v1.PartitionState;
import java.util.ArrayList;
import java.util.List;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;

class HotPartitionTest {
    @ParameterizedTest
    @CsvSource({"0 10000, 1", "0 9999, -1", "30000 5000 15000, 0", "29999 5000 15000, -1", "50000, -1", "50000 0 ?, -1"
    })
    void hotPartitionNeedsVolumeSkewAndAllHighWatermarks(String highWatermarks, int expected) {
        List<PartitionState> partitions = new ArrayList<>();

        for (String text : highWatermarks.split(" ", -1)) {
            var state = PartitionState.newBuilder().setPartition(partitions.size());
            if (!text.equals("?")) {
                state.setHighWatermark(Long.parseLong(text));
            }
            partitions.add(state.build());
        }
        assertThat(HotPartition.find(partitions).map(HotPartition::partition).orElse(-1))
                .isEqualTo(expected);
    }
}
