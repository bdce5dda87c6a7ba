package io.millrace.cluster.soak;

import static org.assertj.core.api.Assertions.assertThat;

import java.util.List;
import java.util.Map;
import java.util.Random;
import java.util.function.DoubleUnaryOperator;
import org.junit.jupiter.api.Test;

/** Checks the rule for growth with planted leaks, and with the shapes that a healthy broker has. */
class MeasurementsTest {
    private static final int SAMPLES = 360;

    @Test
    void steadyGrowthIsFoundDespiteNoise() {
        assertThat(growthOfHeap(progress -> 60 + 16 * progress))
                .singleElement()
                .asString()
                .contains("Live heap");
    }

    @Test
    void growthIsFoundUnderASawtooth() {
        assertThat(growthOfHeap(progress -> 60 + 24 * progress + progress * 200 % 10))
                .hasSize(1);
    }

    @Test
    void warmUpIsNoGrowth() {
        assertThat(growthOfHeap(progress -> 60 + 100 * Math.min(progress, 0.45)))
                .isEmpty();
    }

    @Test
    void singleStepIsNoGrowthWheneverItOccurs() {
        for (int percent = 0; percent < 100; percent++) {
            double at = percent / 100.0;
            assertThat(growthOfHeap(progress -> progress < at ? 60 : 90))
                    .as("at %s", at)
                    .isEmpty();
        }
    }

    @Test
    void sawtoothIsNoGrowth() {
        assertThat(growthOfHeap(progress -> 60 + progress * 200 % 30)).isEmpty();
    }

    @Test
    void leakThatIsTooSmallForTheHeapIsFoundByItsClass() {
        Measurements measurements = new Measurements();
        for (int sample = 0; sample < SAMPLES; sample++) {
            measurements.addObjects(
                    "broker 1",
                    (double) sample / SAMPLES,
                    Map.of("Leaked", sample / 2L, "Steady", 500L + sample % 7, "Common", 100_000L + sample));
        }

        assertThat(measurements.growing()).singleElement().asString().endsWith("broker 1, objects of Leaked");
    }

    private static List<String> growthOfHeap(DoubleUnaryOperator mebibytes) {
        Random noise = new Random(1);
        Measurements measurements = new Measurements();
        for (int sample = 0; sample < SAMPLES; sample++) {
            double progress = (double) sample / SAMPLES;
            measurements.add(
                    Quantity.LIVE_HEAP, "broker 1", progress, mebibytes.applyAsDouble(progress) + noise.nextDouble());
        }
        return measurements.growing();
    }
}
