package io.millrace.raft.log;

import static io.millrace.raft.log.LogFixtures.data;
import static io.millrace.raft.log.LogFixtures.open;
import static org.assertj.core.api.Assertions.assertThat;

import io.millrace.raft.log.segment.LogSettings;
import io.millrace.raft.log.segment.SegmentHeader;
import io.millrace.raft.log.storage.StorageFile;
import io.millrace.raft.model.Entry;
import io.millrace.testing.Scale;
import java.io.IOException;
import java.nio.ByteBuffer;
import java.util.List;
import java.util.Random;
import java.util.SplittableRandom;
import java.util.stream.LongStream;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.ValueSource;

/** Tests that truncated frames never return, although they stay in the last block of their file. */
class TruncatedFramesTest {
    private static final LogSettings SETTINGS = new LogSettings(1 << 20, 300, 0);
    private static final String SEGMENT = SegmentHeader.fileName(1);

    /** Each frame has the size of a sector, and the first one fills the sector of the segment header. */
    private static List<Entry> entries(long first, long last, long term) {
        return LongStream.rangeClosed(first, last)
                .mapToObj(index -> data(index, term, index - 1, 1, index == 1 ? 410 - SegmentHeader.BYTES : 410))
                .toList();
    }

    @ParameterizedTest
    @ValueSource(longs = {3, 7})
    @Tag("seeds")
    void interruptedTruncationLeavesNoFrameThatCanFollowNewEntries(long newTerm) throws IOException {
        for (int seed : Scale.CURRENT.seeds(20_000)) {
            Random random = new Random(new SplittableRandom(seed).nextLong());
            SimulatedStorage storage = new SimulatedStorage();
            SegmentedLog log = open(storage, SETTINGS);
            log.append(entries(1, 1, 1));
            log.append(entries(2, 12, 5));
            if (random.nextBoolean()) {
                log.sync();
            } else {
                storage.crash(random); // Recovery then truncates a torn tail.
            }
            storage.kill();
            for (int attempt = 0; attempt < 2; attempt++) {
                truncateWithFault(storage, random);
            }

            log = openTruncated(storage);
            if (log.lastPosition().index() == 1) {
                log.append(entries(2, 6, newTerm));
                storage.crash(random);
                assertThat(terms(storage)).as("seed %s", seed).isSubsetOf(1L, newTerm);
            }
        }
    }

    private static void truncateWithFault(SimulatedStorage storage, Random random) {
        if (random.nextBoolean()) {
            storage.failFlushAfter(random.nextInt(4));
        } else {
            storage.haltAfter(random.nextInt(16));
        }
        try {
            openTruncated(storage);
        } catch (IOException injected) {
            assertThat(injected).isNotInstanceOf(LogCorruptedException.class);
        }
        if (random.nextBoolean()) {
            storage.crash(random);
        } else {
            storage.kill();
        }
    }

    private static SegmentedLog openTruncated(SimulatedStorage storage) throws IOException {
        SegmentedLog log = open(storage, SETTINGS);
        if (log.lastPosition().index() >= 2) {
            log.truncateFrom(2);
        }
        return log;
    }

    @Test
    void recoveryEndsTheLogBeforeAFallingTerm() throws IOException {
        SimulatedStorage storage = new SimulatedStorage();
        SegmentedLog log = open(storage, SETTINGS);
        log.append(entries(1, 3, 5));
        byte[] old = storage.contentOf(SEGMENT);
        log.truncateFrom(1);
        log.append(entries(1, 2, 7));
        int end = (int) log.sizeBytes();
        storage.kill();
        try (StorageFile file = storage.open(SEGMENT)) {
            file.write(ByteBuffer.wrap(old, end, old.length - end), end);
        }
        assertThat(terms(storage)).containsExactly(7L, 7L);
    }

    private static List<Long> terms(SimulatedStorage storage) throws IOException {
        try (SegmentedLog log = open(storage, SETTINGS)) {
            return log.read(1, Long.MAX_VALUE, Integer.MAX_VALUE).stream()
                    .map(Entry::term)
                    .toList();
        }
    }
}
