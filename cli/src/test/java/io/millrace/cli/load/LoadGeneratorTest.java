package io.millrace.cli.load;

import static org.assertj.core.api.Assertions.assertThat;

import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import org.junit.jupiter.api.Test;

class LoadGeneratorTest {
    private static final long MILLI = 1_000_000;

    /** A clock that advances only when the generator waits. */
    private static final class VirtualTime implements LoadGenerator.Time {
        private long nanos = 17;

        @Override
        public long nanos() {
            return nanos;
        }

        @Override
        public void pauseUntil(long until) {
            nanos = Math.max(nanos, until);
        }
    }

    private final VirtualTime time = new VirtualTime();

    @Test
    void latencyIncludesTheStallForRecordsScheduledDuringIt() {
        LoadGenerator load = new LoadGenerator(1_000, Duration.ZERO, Duration.ofSeconds(1), time);
        LoadGenerator.Result result = load.run(target((number, acknowledgement) -> {
            if (number == 500) {
                time.nanos += 100 * MILLI; // delays all records that are scheduled meanwhile
            }
            acknowledgement.completed(null);
        }));
        assertThat(result.latencyMicros().getTotalCount()).isEqualTo(1_000);
        assertThat(result.latencyMillis(50)).isZero();
        assertThat(result.latencyMillis(95)).isBetween(49.0, 51.0);
        assertThat(result.latencyMillis(100)).isBetween(99.9, 100.1);
        assertThat(result.longestGap()).isEqualTo(Duration.ofMillis(101));
    }

    @Test
    void warmUpIsNotMeasured() {
        List<String> events = new ArrayList<>();
        long start = time.nanos;
        LoadGenerator.Listener listener = new LoadGenerator.Listener() {
            @Override
            public void onMeasurementStart() {
                events.add("begins at " + (time.nanos - start) / MILLI);
            }

            @Override
            public void onMeasurementEnd() {
                events.add("ends at " + (time.nanos - start) / MILLI);
            }
        };
        LoadGenerator load = new LoadGenerator(100, Duration.ofSeconds(2), Duration.ofSeconds(3), time);
        LoadGenerator.Result result = load.run(
                target((number, acknowledgement) -> {
                    time.nanos += number < 200 ? 5 * MILLI : MILLI;
                    acknowledgement.completed(null);
                }),
                listener);
        assertThat(events).containsExactly("begins at 2000", "ends at 5000");
        assertThat(result.acknowledged()).isEqualTo(300);
        assertThat(result.recordsPerSecond()).isEqualTo(100);
        assertThat(result.latencyMillis(100)).isBetween(0.999, 1.001);
    }

    @Test
    void failuresAreCountedSeparately() {
        LoadGenerator load = new LoadGenerator(100, Duration.ZERO, Duration.ofSeconds(1), time);
        LoadGenerator.Result result = load.run(target((number, acknowledgement) ->
                acknowledgement.completed(number % 4 == 0 ? new IllegalStateException("no " + number) : null)));
        assertThat(result.acknowledged()).isEqualTo(75);
        assertThat(result.failed()).isEqualTo(25);
        assertThat(load.firstFailure()).hasMessage("no 0");
    }

    @Test
    void withoutARateRecordsAreSentBackToBack() {
        LoadGenerator load = new LoadGenerator(0, Duration.ZERO, Duration.ofSeconds(1), time);
        LoadGenerator.Result result = load.run(target((number, acknowledgement) -> {
            time.nanos += 10 * MILLI;
            acknowledgement.completed(null);
        }));
        assertThat(result.acknowledged()).isEqualTo(100);
    }

    private interface Sender {
        void send(long number, LoadGenerator.Acknowledgement acknowledgement);
    }

    private static LoadGenerator.Target target(Sender sender) {
        return new LoadGenerator.Target() {
            @Override
            public void send(long number, LoadGenerator.Acknowledgement acknowledgement) {
                sender.send(number, acknowledgement);
            }

            @Override
            public void flush() {}
        };
    }
}
