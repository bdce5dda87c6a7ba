package io.millrace.node.routing;

import static org.assertj.core.api.Assertions.assertThat;

import io.millrace.protocol.PartitionKey;
import java.util.Arrays;
import org.junit.jupiter.api.Test;

class RouterIndexTest {
    @Test
    void partitionsOfOneLeaderSpreadOverTheRoutersInAnyClusterSize() {
        for (int brokers = 1; brokers <= 100; brokers++) {
            int[] partitions = new int[16];
            for (int led = 0; led < 160; led++) {
                partitions[PartitionGateway.routerIndex(new PartitionKey(7, led * brokers), partitions.length)]++;
            }
            assertThat(Arrays.stream(partitions).max().orElseThrow())
                    .as("%s brokers", brokers)
                    .isLessThanOrEqualTo(25);
        }
    }
}
