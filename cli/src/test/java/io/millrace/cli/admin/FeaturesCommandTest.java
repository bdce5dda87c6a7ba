package io.millrace.cli.admin;

import static org.assertj.core.api.Assertions.assertThat;

import io.millrace.protocol.v1.DescribeFeaturesResponse;
import org.junit.jupiter.api.Test;

class FeaturesCommandTest {
    @Test
    void defaultLevelIsTheHighestCommonOne() {
        assertThat(defaultLevel(1, 1)).isEqualTo(1);
        assertThat(defaultLevel(3, 4)).isEqualTo(3);
    }

    @Test
    void unfinishedUpgradeRequestsALevelThatIsRefused() {
        assertThat(defaultLevel(2, 1)).isEqualTo(2);
    }

    private static int defaultLevel(int firstMax, int secondMax) {
        var features = DescribeFeaturesResponse.newBuilder().setFeatureLevel(1);
        features.addBrokersBuilder().setBrokerId(1).setLevelMax(firstMax);
        features.addBrokersBuilder().setBrokerId(2).setLevelMax(secondMax);
        return FeaturesCommand.defaultLevel(features.build());
    }
}
