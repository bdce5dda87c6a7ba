package io.millrace.partition.raft;

import static org.assertj.core.api.Assertions.assertThat;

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
        int denials = 0;
        for (int i = 0; i < 200; i++) {
            long matchBefore = progress.matchIndex();
            switch (random.nextInt(5)) {
                case 0 -> {
                    progress.accepted(random.nextLong(progress.nextIndex()));
                    denials = 0;
                }
                case 1 -> {
                    long previous = random.nextLong(lastIndex + 1);
                    denials += previous <= matchBefore ? 1 : 0;
                    progress.rejected(previous, 1 + random.nextLong(Math.max(1, previous)));
                }
                case 2 -> progress.heartbeatSent(i, SETTINGS);
                default -> {
                    if (progress.mayRead(lastIndex, SETTINGS)) {
                        assertThat(progress.inflightBytes()).isLessThan(SETTINGS.inflightBytesMax());
                        progress.readStarted();
                        assertThat(progress.mayRead(lastIndex, SETTINGS)).isFalse();
                        long first = progress.nextIndex();
                        progress.readFinished(first, Math.min(lastIndex, first + random.nextInt(3)), 100);
                    }
                }
            }
            if (progress.matchIndex() < matchBefore) {
                assertThat(denials).isEqualTo(3);
                denials = 0;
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
        progress.readStarted();
        progress.readFinished(5, 9, 100);
        for (int millis = 100; millis <= 1_000; millis += 100) {
            progress.heartbeatSent(millis, SETTINGS);
            assertThat(progress.mayRead(40, SETTINGS)).isFalse();
        }
        progress.accepted(4);
        assertThat(progress.mayRead(40, SETTINGS)).isTrue();
    }

    @Property(tries = 300)
    void heartbeatResponseResumesReplicationAfterAnyLoss(@ForAll long seed) {
        SplittableRandom random = new SplittableRandom(seed);
        long lastIndex = 40;
        Progress progress = new Progress(0, 1 + random.nextLong(lastIndex), 0);
        for (int i = 0; i < 20 && progress.mayRead(lastIndex, SETTINGS); i++) {
            progress.readStarted();
            progress.readFinished(progress.nextIndex(), Math.min(lastIndex, progress.nextIndex() + 2), 100);
            if (random.nextBoolean()) {
                progress.accepted(progress.nextIndex() - 1);
            }
        }
        long missingFrom = progress.matchIndex() + 1;
        progress.heartbeatSent(100, SETTINGS);
        if (progress.nextIndex() > missingFrom) {
            progress.rejected(progress.nextIndex() - 1, missingFrom);
        } else {
            progress.accepted(missingFrom - 1);
        }
        assertThat(progress.nextIndex()).isEqualTo(missingFrom);
        assertThat(progress.mayRead(lastIndex, SETTINGS)).isEqualTo(missingFrom <= lastIndex);
    }
}
