package io.millrace.node.config;

import static org.assertj.core.api.Assertions.assertThat;

import com.typesafe.config.Config;
import com.typesafe.config.ConfigFactory;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;

class MachineDefaultsTest {
    @Test
    void smallMachineKeepsTheDocumentedDefaults() {
        assertThat(MachineDefaults.of(2, 1L << 30).entrySet())
                .allSatisfy(setting -> assertThat(((Number) setting.getValue().unwrapped()).longValue())
                        .isEqualTo(ConfigFactory.defaultReference().getBytes(setting.getKey())));
    }

    @ParameterizedTest
    @CsvSource({"8, 512, 8, 64", "16, 4096, 16, 512", "192, 65536, 32, 1024"})
    void routersFollowTheCoresAndPoolsFollowTheHeap(int cores, long heapMib, int routers, long pendingMib) {
        Config defaults = MachineDefaults.of(cores, heapMib << 20);

        assertThat(defaults.getInt("millrace.client.routers")).isEqualTo(routers);
        assertThat(defaults.getBytes("millrace.client.pending-bytes")).isEqualTo(pendingMib << 20);
    }
}
