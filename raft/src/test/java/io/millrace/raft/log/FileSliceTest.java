package io.millrace.raft.log;

import static org.assertj.core.api.Assertions.assertThat;

import io.millrace.raft.log.segment.LogSettings;
import io.millrace.raft.log.segment.SegmentHeader;
import io.millrace.raft.log.storage.FileStorage;
import io.millrace.raft.model.Entry;
import io.millrace.raft.model.EntryType;
import java.io.ByteArrayOutputStream;
import java.io.IOException;
import java.nio.ByteBuffer;
import java.nio.channels.WritableByteChannel;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.List;
import java.util.Optional;
import java.util.Random;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.ValueSource;

class FileSliceTest {
    private static final int SMALL = 1_000;
    private static final int LARGE = 20_000;
    private static final int UNLIMITED_BYTES = 1 << 20;
    private static final LogSettings SETTINGS = new LogSettings(200_000, 30_000, 4_096);

    /** A socket that accepts a random number of bytes per write. */
    private static final class PartialWriteSocket implements WritableByteChannel {
        private final Random random;
        private final ByteArrayOutputStream received = new ByteArrayOutputStream();

        PartialWriteSocket(Random random) {
            this.random = random;
        }

        @Override
        public int write(ByteBuffer source) {
            int bytes = random.nextInt(4) == 0 ? 0 : Math.min(source.remaining(), 1 + random.nextInt(9_000));
            byte[] some = new byte[bytes];
            source.get(some);
            received.writeBytes(some);
            return bytes;
        }

        @Override
        public boolean isOpen() {
            return true;
        }

        @Override
        public void close() {}
    }

    private static byte[] sent(FileSlice slice, Random random) throws IOException {
        assertThat(slice.open()).isTrue();
        return sendAll(slice, random);
    }

    private static byte[] sendAll(FileSlice slice, Random random) throws IOException {
        PartialWriteSocket socket = new PartialWriteSocket(random);
        while (socket.received.size() < slice.sizeBytes()) {
            int before = socket.received.size();
            int bytesMax = 1 + random.nextInt(2 * LARGE);
            assertThat(slice.sendTo(socket, bytesMax))
                    .isEqualTo(socket.received.size() - before)
                    .isLessThanOrEqualTo(bytesMax);
        }
        slice.close();
        return socket.received.toByteArray();
    }

    private static List<Entry> append(SegmentedLog log, List<Entry> to, int count, Random random) throws IOException {
        for (int i = 0; i < count; i++) {
            List<Entry> next = LogFixtures.entriesAfter(to, 1, 1, random.nextInt(4) == 0 ? SMALL : LARGE);
            to.addAll(next);
            log.append(next);
        }
        log.sync();
        return to;
    }

    /** Returns the concatenated payloads, starting at the entry that contains {@code fromOffset}. */
    private static byte[] payloads(List<Entry> entries, long fromOffset, long toOffset) {
        ByteArrayOutputStream payloads = new ByteArrayOutputStream();
        long next = 0;
        for (Entry entry : entries) {
            next = LogFixtures.nextOffset(entry, next);
            if (entry.type() == EntryType.DATA && next > fromOffset && next <= toOffset) {
                payloads.writeBytes(entry.payload().toByteArray());
            }
        }
        return payloads.toByteArray();
    }

    @ParameterizedTest
    @ValueSource(longs = {1, 2, 3, 4, 5})
    void sliceMatchesNormalRead(long seed, @TempDir Path directory) throws IOException {
        Random random = new Random(seed);
        try (SegmentedLog log = LogFixtures.open(FileStorage.in(directory), SETTINGS)) {
            List<Entry> entries = append(log, new ArrayList<>(), 60, random);
            int slices = 0;
            for (long offset = 0; offset < log.nextOffset(); offset++) {
                long to = log.indexOfOffset(offset) + random.nextInt(9);
                int maxBytes = random.nextInt(5 * LARGE);
                Optional<FileSlice> slice = log.slice(offset, to, maxBytes);
                Entry first = log.read(log.indexOfOffset(offset), to, 1).get(0);
                boolean isSliceable =
                        first.payload().sizeBytes() >= LARGE && first.payload().sizeBytes() <= maxBytes;
                assertThat(slice.isPresent()).as("offset %s", offset).isEqualTo(isSliceable);
                if (slice.isPresent()) {
                    FileSlice found = slice.get();
                    assertThat(found.sizeBytes()).isLessThanOrEqualTo(maxBytes);
                    assertThat(found.baseOffset()).isLessThanOrEqualTo(offset);
                    assertThat(found.nextOffset()).isGreaterThan(offset);
                    assertThat(sent(found, random)).isEqualTo(payloads(entries, offset, found.nextOffset()));
                    slices++;
                }
            }
            assertThat(slices).isGreaterThan(20);
        }
    }

    @Test
    void openSliceCanBeSentAfterSegmentIsDeleted(@TempDir Path directory) throws IOException {
        Random random = new Random(1);
        try (SegmentedLog log = LogFixtures.open(FileStorage.in(directory), SETTINGS)) {
            List<Entry> entries = append(log, new ArrayList<>(), 40, random);
            long offset = 0;
            while (log.slice(offset, 40, UNLIMITED_BYTES).isEmpty()) {
                offset++;
            }
            FileSlice slice = log.slice(offset, 40, UNLIMITED_BYTES).orElseThrow();
            FileSlice late = log.slice(offset, 40, UNLIMITED_BYTES).orElseThrow();
            assertThat(slice.open()).isTrue();
            LogFixtures.truncatePrefix(log, 39);
            log.closeReadFiles();
            assertThat(log.logStartOffset()).isGreaterThan(offset);
            assertThat(sendAll(slice, random)).isEqualTo(payloads(entries, offset, slice.nextOffset()));
            assertThat(late.open()).isFalse();
        }
    }

    @Test
    void closeReleasesFile() throws IOException {
        SimulatedStorage storage = new SimulatedStorage();
        try (SegmentedLog log = LogFixtures.open(storage, SETTINGS)) {
            log.append(LogFixtures.entriesAfter(List.of(), 3, 1, LARGE));
            log.sync();
            int before = storage.openFiles();
            FileSlice slice = log.slice(0, 3, UNLIMITED_BYTES).orElseThrow();
            assertThat(slice.open()).isTrue();
            log.closeReadFiles();
            assertThat(storage.openFiles()).isEqualTo(before + 1);
            slice.close();
            slice.close();
            assertThat(storage.openFiles()).isEqualTo(before);
        }
    }

    @Test
    void sliceEndsBeforeCorruptEntry() throws IOException {
        SimulatedStorage storage = new SimulatedStorage();
        try (SegmentedLog log = LogFixtures.open(storage, SETTINGS)) {
            List<Entry> entries = LogFixtures.entriesAfter(List.of(), 3, 1, LARGE);
            log.append(entries);
            log.sync();
            String file = storage.list().stream()
                    .filter(name -> name.endsWith(".log"))
                    .findFirst()
                    .orElseThrow();
            storage.flipBit(file, SegmentHeader.BYTES + LARGE + 5_000, 3); // in the second entry
            FileSlice slice = log.slice(0, 3, UNLIMITED_BYTES).orElseThrow();
            assertThat(sent(slice, new Random(1)))
                    .isEqualTo(entries.get(0).payload().toByteArray());
            assertThat(log.slice(slice.nextOffset(), 3, UNLIMITED_BYTES)).isEmpty();
        }
    }
}
