package io.millrace.connectors.processing;

import io.millrace.protocol.Bytes;
import java.nio.ByteBuffer;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.function.BiConsumer;
import java.util.function.Function;
import org.jspecify.annotations.Nullable;

/**
 * The open windows of one aggregation in one partition. Not thread-safe.
 *
 * <p>In the changelog, an aggregate's key is the window's start (8 bytes) followed by the event's key, and a tombstone
 * closes it. The record with a one-byte key holds the window size, the grace period, the stream time and the next input
 * offset (8 bytes each). The highest event time follows if it is ahead of the stream time.
 */
final class WindowStore {
    private static final Bytes PROGRESS_KEY = Bytes.wrap(new byte[1]);

    /** After a backlog, many windows can close at once. Those beyond this go into later transactions. */
    private static final int RESULTS_PER_FLUSH = 10_000;

    /** A key in a window. */
    record Slot(long startMillis, Bytes key) {}

    /** A changelog record. */
    record Change(Bytes key, @Nullable Bytes value) {}

    private final String changelog;
    private final long sizeMillis;
    private final long graceMillis;
    private final WindowTable windows = new WindowTable();
    private final Map<Slot, Bytes> changed = new LinkedHashMap<>();
    /** The time that all inputs have passed. It decides which windows are closed. */
    private long streamTimeMillis;

    /** The time that each input has passed since this store was created. */
    private final long[] inputTimesMillis;

    private long highestTimeMillis;

    private long nextOffset;

    /** Creates a store whose events come from this many inputs, each of which is roughly in time order. */
    WindowStore(String changelog, TumblingWindows settings, int inputs) {
        this.inputTimesMillis = new long[inputs];
        this.changelog = changelog;
        this.sizeMillis = settings.size().toMillis();
        this.graceMillis = settings.grace().toMillis();
    }

    long sizeBytes() {
        return windows.heapBytes();
    }

    /** Moves the windows that only wait for slower inputs out of the heap. A backlog can have any number of them. */
    void spillWaitingWindows() {
        windows.spill(startMillis -> hasPassed(highestTimeMillis, startMillis));
    }

    boolean hasSpilled() {
        return windows.hasSpilled();
    }

    void close() {
        windows.close();
    }

    long highestTimeMillis() {
        return highestTimeMillis;
    }

    long nextOffset() {
        return nextOffset;
    }

    WindowProgress progress() {
        boolean willClose = !windows.isEmpty() && hasPassed(Long.MAX_VALUE, windows.firstStart());
        return new WindowProgress(
                highestTimeMillis, willClose ? windows.firstStart() + sizeMillis + graceMillis : WindowProgress.NEVER);
    }

    /** Records an event time that another partition has seen. */
    void observe(long timeMillis) {
        highestTimeMillis = Math.max(highestTimeMillis, timeMillis);
    }

    /** Records that an input has passed a time. */
    void advance(int input, long timeMillis) {
        boolean wasSlowest = inputTimesMillis[input] <= streamTimeMillis;
        inputTimesMillis[input] = Math.max(inputTimesMillis[input], timeMillis);
        if (wasSlowest) {
            streamTimeMillis = Math.max(
                    streamTimeMillis, Arrays.stream(inputTimesMillis).min().orElseThrow());
        }
    }

    /** Returns whether some input has passed a window whose results have not been emitted. */
    boolean isWaitingForInputs() {
        return !windows.isEmpty() && hasPassed(highestTimeMillis, windows.firstStart());
    }

    boolean hasClosedWindow() {
        return !windows.isEmpty() && isClosed(windows.firstStart());
    }

    /** Throws if the state already includes the input record at this offset. */
    void checkContinuesAt(long offset) {
        if (offset < nextOffset) {
            throw incompatible(
                    "includes the input before offset " + nextOffset + ", but the group is at offset " + offset);
        }
    }

    /**
     * Applies an event, or returns false if its window is closed.
     *
     * @param timeMillis not negative
     */
    boolean update(Bytes key, long timeMillis, Function<Optional<Bytes>, Bytes> aggregator) {
        Slot slot = new Slot(timeMillis - timeMillis % sizeMillis, key);
        if (isClosed(slot.startMillis())) {
            return false;
        }
        highestTimeMillis = Math.max(highestTimeMillis, timeMillis);
        Bytes value = aggregator.apply(windows.get(slot.startMillis(), key));
        windows.put(slot.startMillis(), key, value);
        changed.put(slot, value);
        return true;
    }

    private boolean isClosed(long startMillis) {
        return hasPassed(streamTimeMillis, startMillis);
    }

    private boolean hasPassed(long timeMillis, long startMillis) {
        return timeMillis - startMillis - sizeMillis >= graceMillis;
    }

    /** Reports the changed aggregates, reports and removes the closed ones, and returns the changelog records. */
    List<Change> flush(long newNextOffset, BiConsumer<Slot, Bytes> onUpdate, BiConsumer<Slot, Bytes> onClose) {
        List<Change> changes = new ArrayList<>();
        changed.forEach(onUpdate);
        while (hasClosedWindow() && changes.size() < RESULTS_PER_FLUSH) {
            long startMillis = windows.firstStart();
            windows.remove(startMillis).forEach((key, value) -> {
                Slot slot = new Slot(startMillis, key);
                onClose.accept(slot, value);
                changed.remove(slot);
                changes.add(new Change(encode(slot), null));
            });
        }
        changed.forEach((slot, value) -> changes.add(new Change(encode(slot), value)));
        changed.clear();
        nextOffset = newNextOffset;
        ByteBuffer progress = ByteBuffer.allocate(5 * Long.BYTES)
                .putLong(sizeMillis)
                .putLong(graceMillis)
                .putLong(streamTimeMillis)
                .putLong(nextOffset);
        if (highestTimeMillis > streamTimeMillis) {
            progress.putLong(highestTimeMillis);
        }
        changes.add(new Change(PROGRESS_KEY, Bytes.wrap(progress.array()).slice(0, progress.position())));
        return changes;
    }

    void restore(Change change) {
        Bytes key = change.key();
        Bytes value = change.value();
        if (key.size() >= Long.BYTES) {
            long startMillis = key.asByteBuffer().getLong();
            highestTimeMillis = Math.max(highestTimeMillis, startMillis); // The exact time is in the last record.
            windows.put(startMillis, key.slice(Long.BYTES, key.size()), value);
        } else if (key.equals(PROGRESS_KEY)
                && value != null
                && (value.size() == 4 * Long.BYTES || value.size() == 5 * Long.BYTES)) {
            ByteBuffer progress = value.asByteBuffer();
            if (progress.getLong() != sizeMillis || progress.getLong() != graceMillis) {
                throw incompatible("has another window size or grace period");
            }
            streamTimeMillis = progress.getLong();
            nextOffset = progress.getLong();
            highestTimeMillis = progress.hasRemaining() ? progress.getLong() : streamTimeMillis;
        } else {
            throw incompatible("has a record of an unknown format");
        }
    }

    private static Bytes encode(Slot slot) {
        return Bytes.wrap(ByteBuffer.allocate(Long.BYTES + slot.key().size())
                .putLong(slot.startMillis())
                .put(slot.key().asByteBuffer())
                .array());
    }

    private IllegalStateException incompatible(String problem) {
        return new IllegalStateException(
                "The state in topic '" + changelog + "' " + problem + ". To start again, use a new application id");
    }
}
