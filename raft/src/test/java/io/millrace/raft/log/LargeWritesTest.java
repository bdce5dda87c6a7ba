package io.millrace.raft.log;

import static io.millrace.raft.log.LogFixtures.data;
import static io.millrace.raft.log.LogFixtures.open;
import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatIOException;

import io.millrace.raft.log.segment.LogSettings;
import io.millrace.raft.log.segment.SegmentHeader;
import io.millrace.raft.log.storage.BufferPool;
import io.millrace.raft.log.storage.ChannelFile;
import io.millrace.raft.log.storage.FileStorage;
import io.millrace.raft.log.storage.StorageFile;
import io.millrace.raft.model.Entry;
import java.io.IOException;
import java.io.UncheckedIOException;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.List;
import java.util.Random;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.atomic.AtomicBoolean;
import java.util.stream.LongStream;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.MethodSource;

/**
 * Tests for large writes, which are padded to whole blocks. They rewrite the end of the previous entry, which may
 * already be durable and may be read concurrently.
 */
@Tag("slow")
class LargeWritesTest {
    private static final LogSettings SETTINGS = new LogSettings(5 << 20, 64 << 10, 1 << 20);

    private final List<Entry> entries = new ArrayList<>();

    static LongStream seeds() {
        return LongStream.range(0, 10);
    }

    private void append(SegmentedLog log, long term, int bodyBytes) throws IOException {
        Entry entry = data(entries.size() + 1, term, entries.size(), 1, bodyBytes);
        entries.add(entry);
        log.append(List.of(entry));
    }

    private static int randomSize(Random random) {
        return switch (random.nextInt(12)) {
            case 0, 1, 2 -> random.nextInt(2 * ChannelFile.BLOCK_BYTES);
            case 3 -> BufferPool.BUFFER_BYTES + random.nextInt(-StorageFile.LARGE_BYTES, 2 * StorageFile.LARGE_BYTES);
            default -> StorageFile.LARGE_BYTES + random.nextInt(2 * ChannelFile.BLOCK_BYTES);
        };
    }

    private void failDuringWrite(SimulatedStorage storage, SegmentedLog log, long term) {
        storage.failWriteAfter(0);
        assertThatIOException().isThrownBy(() -> append(log, term, StorageFile.LARGE_BYTES));
    }

    private void keep(long count) {
        entries.subList((int) count, entries.size()).clear();
    }

    @ParameterizedTest
    @MethodSource("seeds")
    void flushedEntriesSurviveEveryCrash(long seed) throws IOException {
        Random random = new Random(seed);
        SimulatedStorage storage = new SimulatedStorage();
        SegmentedLog log = open(storage, SETTINGS);
        long flushed = 0;
        for (long term = 1; term <= 60; term++) {
            append(log, term, randomSize(random));
            switch (random.nextInt(10)) {
                case 0, 1, 2 -> flushed = log.flush().index();
                case 3, 4 -> flushed = log.sync().index();
                case 5 -> {
                    log.truncateFrom(entries.size());
                    keep(entries.size() - 1);
                    flushed = entries.size();
                }
                case 6, 7 -> {
                    if (random.nextBoolean()) {
                        failDuringWrite(storage, log, term);
                    }
                    storage.crash(random);
                    log = open(storage, SETTINGS);
                    assertThat(log.lastPosition().index()).isGreaterThanOrEqualTo(flushed);
                    keep(log.lastPosition().index());
                }
                default -> {}
            }
        }
        assertThat(log.read(1, entries.size(), Integer.MAX_VALUE)).isEqualTo(entries);
    }

    @Test
    void consecutiveLargeAppendIsOneBlockAlignedWrite() throws IOException {
        SimulatedStorage storage = new SimulatedStorage();
        SegmentedLog log = open(storage, SETTINGS);
        append(log, 1, StorageFile.LARGE_BYTES);
        int before = storage.writes();
        append(log, 1, StorageFile.LARGE_BYTES);
        assertThat(storage.writes()).isEqualTo(before + 1);
        assertThat(storage.lastWritePosition() % ChannelFile.BLOCK_BYTES).isZero();
        assertThat(storage.contentOf(SegmentHeader.fileName(1)).length % ChannelFile.BLOCK_BYTES)
                .isZero();
    }

    /** Uses real files, so that large writes bypass the page cache while reads go through it. */
    @Test
    void concurrentTailReaderSeesIntactEntries(@TempDir Path directory) throws IOException {
        Random random = new Random(1);
        AtomicBoolean written = new AtomicBoolean();
        try (SegmentedLog log = open(FileStorage.in(directory), SETTINGS)) {
            append(log, 1, 0);
            CompletableFuture<Void> reader = CompletableFuture.runAsync(() -> {
                while (!written.get()) {
                    readLast(log);
                }
            });
            try {
                for (int i = 0; i < 200; i++) {
                    append(log, 1, randomSize(random));
                    if (random.nextInt(4) == 0) {
                        log.sync();
                    }
                }
            } finally {
                written.set(true);
            }
            reader.join();
            assertThat(log.read(1, entries.size(), Integer.MAX_VALUE)).isEqualTo(entries);
        }
    }

    /** Reads the last entry, which verifies its checksum. */
    private static void readLast(SegmentedLog log) {
        long last = log.lastPosition().index();
        try {
            assertThat(log.read(last, last, 0)).hasSize(1);
        } catch (IOException e) {
            throw new UncheckedIOException(e);
        }
    }
}
