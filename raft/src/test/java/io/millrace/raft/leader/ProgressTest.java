package io.millrace.raft.leader;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import io.millrace.raft.model.RaftSettings;
import java.util.SplittableRandom;
import net.jqwik.api.ForAll;
import net.jqwik.api.Property;
import org.junit.jupiter.api.Test;

/** Tests of {@code Progress} under arbitrary sequences of responses, including late and duplicated ones. */
class ProgressTest {
    private static final RaftSettings SETTINGS = new RaftSettings(100, 500, 1_000, 10, 100, 250, 3);

    @Property(tries = 1_000)
    void indexesAndInflightWindowStayConsistent(@ForAll long seed) {
        SplittableRandom random = new SplittableRandom(seed);
        long lastIndex = 40;
        Progress progress = new Progress(0, 1 + random.nextLong(lastIndex), 0);
        int staleRejections = 0;
        for (int i = 0; i < 200; i++) {
            long matchBefore = progress.matchIndex();
            switch (random.nextInt(5)) {
                case 0 -> {
                    progress.onAccepted(random.nextLong(progress.nextIndex()));
                    staleRejections = 0;
                }
                case 1 -> {
                    long previous = random.nextLong(lastIndex + 1);
                    staleRejections += previous <= matchBefore ? 1 : 0;
                    progress.onRejected(previous, 1 + random.nextLong(Math.max(1, previous)));
                }
                case 2 -> progress.onHeartbeatSent(i, SETTINGS);
                default -> {
                    if (progress.mayRead(lastIndex, SETTINGS)) {
                        assertThat(progress.inflightBytes()).isLessThan(SETTINGS.inflightBytesMax());
                        progress.onReadStarted();
                        assertThat(progress.mayRead(lastIndex, SETTINGS)).isFalse();
                        long first = progress.nextIndex();
                        progress.onReadFinished(first, Math.min(lastIndex, first + random.nextInt(3)), 100);
                    }
                }
            }
            if (progress.matchIndex() < matchBefore) {
                assertThat(staleRejections).isEqualTo(3);
                staleRejections = 0;
            }
            assertThat(progress.nextIndex()).isGreaterThan(progress.matchIndex());
            assertThat(progress.inflightBytes()).isBetween(0L, SETTINGS.inflightBytesMax() + 100L);
        }
    }

    /**
     * Regression test: each heartbeat used to resend 1 MiB per partition to a killed broker, and hundreds of these
     * messages piled up in the leader's heap.
     */
    @Test
    void silentFollowerIsProbedWithEntriesOnlyOnce() {
        Progress progress = new Progress(0, 5, 0);
        progress.onReadStarted();
        progress.onReadFinished(5, 9, 100);
        for (int millis = 100; millis <= 1_000; millis += 100) {
            progress.onHeartbeatSent(millis, SETTINGS);
            assertThat(progress.mayRead(40, SETTINGS)).isFalse();
        }
        progress.onAccepted(4);
        assertThat(progress.mayRead(40, SETTINGS)).isTrue();
    }

    @Property(tries = 300)
    void heartbeatResponseResumesReplicationAfterAnyLoss(@ForAll long seed) {
        SplittableRandom random = new SplittableRandom(seed);
        long lastIndex = 40;
        Progress progress = new Progress(0, 1 + random.nextLong(lastIndex), 0);
        for (int i = 0; i < 20 && progress.mayRead(lastIndex, SETTINGS); i++) {
            progress.onReadStarted();
            progress.onReadFinished(progress.nextIndex(), Math.min(lastIndex, progress.nextIndex() + 2), 100);
            if (random.nextBoolean()) {
                progress.onAccepted(progress.nextIndex() - 1);
            }
        }
        long missingFrom = progress.matchIndex() + 1;
        progress.onHeartbeatSent(100, SETTINGS);
        if (progress.nextIndex() > missingFrom) {
            progress.onRejected(progress.nextIndex() - 1, missingFrom);
        } else {
            progress.onAccepted(missingFrom - 1);
        }
        assertThat(progress.nextIndex()).isEqualTo(missingFrom);
        assertThat(progress.mayRead(lastIndex, SETTINGS)).isEqualTo(missingFrom <= lastIndex);
    }

    @Test
    void secondConcurrentReadBreaksAnInvariant() {
        Progress progress = new Progress(0, 5, 0);
        progress.onReadStarted();
        assertThatThrownBy(progress::onReadStarted)
                .hasMessageContainingAll("broken invariant", "one log read", "state PROBE", "next index 5");
    }

    @Test
    void probeIsNotRepeatedWhileItWaitsForTheDiskOfTheFollower() {
        Progress progress = new Progress(0, 30, 0);
        progress.onRejected(29, 5);
        progress.onReadStarted();
        progress.onReadFinished(5, 9, 100);
        progress.onHeartbeatSent(100, SETTINGS);
        progress.onAccepted(4);
        assertThat(progress.nextIndex()).isEqualTo(10);
        assertThat(progress.inflightBytes()).isEqualTo(100);

        progress.onRejected(9, 5);
        assertThat(progress.nextIndex()).as("the probe was lost after all").isEqualTo(5);
        assertThat(progress.inflightBytes()).isZero();
    }
}
