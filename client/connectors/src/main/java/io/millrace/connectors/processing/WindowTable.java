package io.millrace.connectors.processing;

import io.millrace.protocol.Bytes;
import java.io.DataInputStream;
import java.io.IOException;
import java.io.UncheckedIOException;
import java.nio.ByteBuffer;
import java.nio.channels.Channels;
import java.nio.channels.FileChannel;
import java.nio.file.Files;
import java.nio.file.StandardOpenOption;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import java.util.NavigableMap;
import java.util.Objects;
import java.util.Optional;
import java.util.TreeMap;
import java.util.function.LongPredicate;
import java.util.stream.Stream;
import org.jspecify.annotations.Nullable;

/**
 * The aggregates of open windows, by the window's start and the key. Whole windows can be spilled to a temporary file,
 * and return to memory when they are used. The file is not durable: a new owner restores the state from the changelog.
 * Methods throw {@link UncheckedIOException} if the file cannot be used. Not thread-safe.
 */
final class WindowTable implements AutoCloseable {
    /** The estimated heap overhead of an aggregate, and of a spilled window. */
    private static final int ENTRY_OVERHEAD_BYTES = 150;

    private record Extent(long position, int length) {}

    private final NavigableMap<Long, Map<Bytes, Bytes>> inMemory = new TreeMap<>();
    private final NavigableMap<Long, Extent> spilled = new TreeMap<>();
    private @Nullable FileChannel file;
    private long aggregateBytes;

    long heapBytes() {
        return aggregateBytes + (long) spilled.size() * ENTRY_OVERHEAD_BYTES;
    }

    boolean hasSpilled() {
        return !spilled.isEmpty();
    }

    boolean isEmpty() {
        return inMemory.isEmpty() && spilled.isEmpty();
    }

    /** Returns the start of the oldest window. The table must not be empty. */
    long firstStart() {
        return spilled.isEmpty()
                ? inMemory.firstKey()
                : Math.min(spilled.firstKey(), inMemory.isEmpty() ? Long.MAX_VALUE : inMemory.firstKey());
    }

    Optional<Bytes> get(long start, Bytes key) {
        load(start);
        return Optional.ofNullable(inMemory.getOrDefault(start, Map.of()).get(key));
    }

    /** Stores copies, because a slice would retain its whole fetch response. A null value removes the key. */
    void put(long start, Bytes key, @Nullable Bytes value) {
        load(start);
        Map<Bytes, Bytes> window = inMemory.computeIfAbsent(start, added -> new LinkedHashMap<>());
        Bytes previous = value == null
                ? window.remove(key)
                : window.put(Bytes.wrap(key.toByteArray()), Bytes.wrap(value.toByteArray()));
        aggregateBytes += sizeOf(key, value) - sizeOf(key, previous);
        if (window.isEmpty()) {
            inMemory.remove(start);
        }
    }

    /** Removes an existing window, and returns its aggregates. */
    Map<Bytes, Bytes> remove(long start) {
        load(start);
        Map<Bytes, Bytes> window = Objects.requireNonNull(inMemory.remove(start));
        window.forEach((key, value) -> aggregateBytes -= sizeOf(key, value));
        return window;
    }

    /** Moves the windows with the selected starts to the file. */
    void spill(LongPredicate selected) {
        try {
            reclaimSpace();
            for (long start : List.copyOf(inMemory.keySet())) {
                if (selected.test(start)) {
                    spilled.put(start, append(encode(remove(start))));
                }
            }
        } catch (IOException e) {
            throw new UncheckedIOException("Cannot write open windows to the directory java.io.tmpdir", e);
        }
    }

    /** Copies the spilled windows to a new file if most of the current one is no longer in use. */
    private void reclaimSpace() throws IOException {
        if (file != null
                && file.size()
                        > 2
                                * spilled.values().stream()
                                        .mapToLong(Extent::length)
                                        .sum()) {
            try (FileChannel old = file) {
                file = null;
                for (Map.Entry<Long, Extent> window : spilled.entrySet()) {
                    window.setValue(append(read(old, window.getValue())));
                }
            }
        }
    }

    private void load(long start) {
        Extent extent = spilled.remove(start);
        if (extent == null) {
            return;
        }
        try {
            ByteBuffer encoded = ByteBuffer.wrap(read(Objects.requireNonNull(file), extent));
            while (encoded.hasRemaining()) {
                put(start, nextField(encoded), nextField(encoded));
            }
        } catch (IOException e) {
            throw new UncheckedIOException("Cannot read open windows from the directory java.io.tmpdir", e);
        }
        if (spilled.isEmpty()) {
            close();
        }
    }

    private Extent append(byte[] window) throws IOException {
        if (file == null) {
            file = FileChannel.open(
                    Files.createTempFile("millrace-windows", null),
                    StandardOpenOption.READ,
                    StandardOpenOption.WRITE,
                    StandardOpenOption.DELETE_ON_CLOSE);
        }
        long position = file.size();
        Channels.newOutputStream(file.position(position)).write(window);
        return new Extent(position, window.length);
    }

    private static byte[] read(FileChannel from, Extent extent) throws IOException {
        byte[] window = new byte[extent.length()];
        new DataInputStream(Channels.newInputStream(from.position(extent.position()))).readFully(window);
        return window;
    }

    private static byte[] encode(Map<Bytes, Bytes> window) {
        List<Bytes> fields = window.entrySet().stream()
                .flatMap(entry -> Stream.of(entry.getKey(), entry.getValue()))
                .toList();
        ByteBuffer encoded = ByteBuffer.allocate(Math.toIntExact(fields.stream()
                .mapToLong(field -> (long) Integer.BYTES + field.size())
                .sum()));
        fields.forEach(field -> encoded.putInt(field.size()).put(field.asByteBuffer()));
        return encoded.array();
    }

    private static Bytes nextField(ByteBuffer encoded) {
        byte[] field = new byte[encoded.getInt()];
        encoded.get(field);
        return Bytes.wrap(field);
    }

    private static long sizeOf(Bytes key, @Nullable Bytes value) {
        return value == null ? 0 : (long) key.size() + value.size() + ENTRY_OVERHEAD_BYTES;
    }

    /** Deletes the file. */
    @Override
    public void close() {
        try {
            if (file != null) {
                file.close();
                file = null;
            }
        } catch (IOException e) {
            throw new UncheckedIOException(e);
        }
    }
}
