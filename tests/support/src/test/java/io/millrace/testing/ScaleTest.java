package io.millrace.testing;

import static org.assertj.core.api.Assertions.assertThat;

import java.util.List;
import java.util.OptionalInt;
import java.util.stream.IntStream;
import net.jqwik.api.ForAll;
import net.jqwik.api.Property;
import net.jqwik.api.lifecycle.AddLifecycleHook;
import net.jqwik.api.lifecycle.AroundPropertyHook;
import net.jqwik.api.lifecycle.PropertyExecutionResult;
import net.jqwik.api.lifecycle.PropertyExecutor;
import net.jqwik.api.lifecycle.PropertyLifecycleContext;
import org.junit.jupiter.api.Test;

class ScaleTest {
    private static Scale percent(int percent) {
        return new Scale(percent, 1, OptionalInt.empty());
    }

    @Test
    void seedsGrowWithTheScaleAndIncludeThoseThatHaveFailed() {
        assertThat(percent(1).seeds(3_000, 77)).containsExactly(1, 2);
        assertThat(percent(10).seeds(30, 2, 77)).containsExactly(1, 2, 3, 77);
        assertThat(percent(200).seeds(30)).hasSize(60);
        assertThat(new Scale(10, 500, OptionalInt.empty()).seeds(30)).containsExactly(500, 501, 502);
        assertThat(new Scale(10, 1, OptionalInt.of(9)).seeds(30, 77)).containsExactly(9);
    }

    @Test
    void sampleIsNeverEmptyAndIsCompleteInTheFullRun() {
        List<Integer> cases = IntStream.range(0, 21).boxed().toList();

        assertThat(percent(1).sample(cases)).containsExactly(0);
        assertThat(percent(10).sample(cases)).containsExactly(0, 7, 14);
        assertThat(percent(100).sample(cases)).isEqualTo(cases);
        assertThat(percent(300).sample(cases)).isEqualTo(cases);
    }

    @Test
    void onlyTheFastTierReducesTheTriesOfPropertyTests() {
        assertThat(List.of(1, 10, 100)).map(scale -> percent(scale).tries(300)).containsExactly(30, 300, 300);
        assertThat(percent(1).tries(1)).isOne();
    }

    @Property(tries = 20)
    @AddLifecycleHook(SeedCheck.class)
    void propertyTestsUseTheFirstSeed(@ForAll long unused) {}

    static final class SeedCheck implements AroundPropertyHook {
        @Override
        public PropertyExecutionResult aroundProperty(PropertyLifecycleContext context, PropertyExecutor property)
                throws Throwable {
            PropertyExecutionResult result = property.execute();
            assertThat(result.seed()).contains(String.valueOf(Scale.CURRENT.firstSeed()));
            return result;
        }
    }
}
