package io.millrace.cli.admin;

import static org.assertj.core.api.Assertions.assertThat;

import io.millrace.client.admin.FeatureDescription;
import io.millrace.client.admin.FeatureDescription.SupportedLevels;
import java.util.List;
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
        return FeaturesCommand.defaultLevel(new FeatureDescription(
                1, List.of(new SupportedLevels(1, 1, firstMax), new SupportedLevels(2, 1, secondMax))));
    }
}
