package io.millrace.copy.backup;

import io.millrace.client.common.ErrorCode;
import io.millrace.client.common.MillraceException;
import io.millrace.client.consumer.FetchOptions;
import io.millrace.client.consumer.FetchedRecords;
import io.millrace.client.consumer.PartitionReader;
import io.millrace.copy.CopyException;
import io.millrace.copy.Tasks;
import io.millrace.copy.backup.Manifest.Chunk;
import io.millrace.copy.backup.Manifest.SavedLog;
import io.millrace.copy.backup.Manifest.SavedTopic;
import io.millrace.copy.checkpoint.ChunkRecords;
import io.millrace.protocol.record.StoredRecord;
import io.millrace.protocol.v1.Record;
import java.io.IOException;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.Optional;
import java.util.concurrent.TimeUnit;
import java.util.function.Consumer;
import java.util.function.LongSupplier;

/** The copy of one partition into chunks. It continues an earlier copy if that is still valid. Not thread-safe. */
final class PartitionCopy {
    private static final FetchOptions FETCH =
            FetchOptions.DEFAULT.withWaitMax(Duration.ZERO).withLinearizable(true);
    private static final long CHUNK_BYTES = 64 << 20;
    private static final long CHUNK_NANOS = TimeUnit.SECONDS.toNanos(10);

    /**
     * The copy of a compacted log can extend its end (see {@link #onGap}), and might never finish if the log grows
     * quickly. It therefore fails if it passes its planned end by this many offsets plus ten times its planned length.
     */
    private static final long GROWTH_MIN = 1_000_000;

    /**
     * What all copies of a run share.
     *
     * @param startedMillis a time before the ends of the logs were looked up
     */
    record Context(
            BackupDirectory directory,
            TransferProgress progress,
            LongSupplier nowMillis,
            long startedMillis,
            Consumer<String> warnings) {}

    private final Context context;
    private final PartitionReader reader;
    private final SavedTopic topic;
    private final List<Chunk> chunks = new ArrayList<>();
    private long start;
    private long position;
    private long end;
    private long endMax = -1;
    private long currentAtMillis;
    private boolean mayLackTombstones;

    PartitionCopy(Context context, PartitionReader reader, SavedTopic topic, long start, long end) {
        this.context = context;
        this.reader = reader;
        this.topic = topic;
        this.end = end;
        restartAt(start);
    }

    /** Reuses an earlier copy, unless the log has changed in a way that appending cannot express. */
    void continueFrom(SavedLog earlier) throws IOException {
        List<Chunk> retained = earlier.chunks().stream()
                .filter(chunk -> chunk.lastOffset() >= start)
                .toList();
        if (earlier.end() < start) {
            warnDeleted(earlier.end(), start);
        } else if (!areStored(retained)) {
            warn("is copied again, because files of earlier restore points are missing or truncated");
        } else if (earlier.start() > start
                || earlier.end() > end
                || (!retained.isEmpty() && !matchesLog(retained.get(retained.size() - 1)))) {
            warn("is copied again, because its log differs from the earlier copy");
        } else if (earlier.end() == end || ageMillis(earlier.currentAtMillis()) < topic.tombstoneMillis() / 2) {
            // No tombstone can have expired unseen: the log has not grown, or the earlier copy is recent enough. In any
            // other case, the log is copied again in full.
            chunks.addAll(retained);
            position = earlier.end();
            currentAtMillis = earlier.currentAtMillis();
        }
    }

    private boolean areStored(List<Chunk> retained) throws IOException {
        for (Chunk chunk : retained) {
            if (!context.directory().has(chunk.file())) {
                return false;
            }
        }
        return true;
    }

    private boolean matchesLog(Chunk last) {
        return fetch(last.lastOffset())
                .flatMap(fetched -> fetched.records().stream().findFirst())
                .filter(record -> record.offset() == last.lastOffset())
                .map(record -> ChunkRecords.checksum(record) == last.lastChecksum())
                .orElse(topic.isCompacted());
    }

    boolean isDone() {
        return position >= end;
    }

    /** Returns whether a later run may continue this copy. */
    boolean isReusable() {
        return !mayLackTombstones;
    }

    /**
     * Returns the part of the log that is stored so far. The result is not valid after {@link #copyChunk} has failed.
     */
    SavedLog saved() {
        return new SavedLog(start, position, isDone() ? context.startedMillis() : currentAtMillis, List.copyOf(chunks));
    }

    void copyChunk() throws IOException {
        if (endMax < 0) {
            endMax = end + GROWTH_MIN + 10 * Math.min(end - position, 1L << 50);
        }
        long startedNanos = System.nanoTime();
        long records = 0;
        long bytes = 0;
        StoredRecord last = null;
        try (BackupDirectory.Output file = context.directory().create()) {
            while (!isDone() && bytes < CHUNK_BYTES && System.nanoTime() - startedNanos < CHUNK_NANOS) {
                FetchedRecords fetched = fetch(position).orElse(null);
                if (fetched == null || fetched.nextOffset() <= position) {
                    skipDeleted();
                    return;
                } else if (topic.isCompacted() && fetched.records().size() < fetched.nextOffset() - position) {
                    onGap(fetched.available().latest(), last != null || !chunks.isEmpty());
                }
                List<StoredRecord> batch = fetched.records().stream()
                        .filter(record -> record.offset() < end)
                        .toList();
                long bytesBefore = bytes;
                for (int i = 0; i < batch.size(); i++) {
                    last = batch.get(i);
                    Record encoded = ChunkRecords.encode(last, fetched.codecs().get(i));
                    encoded.writeDelimitedTo(file.stream);
                    bytes += encoded.getSerializedSize();
                }
                records += batch.size();
                position = Math.min(end, fetched.nextOffset());
                context.progress().add(batch.size(), bytes - bytesBefore, reader.partition(), position, end);
            }
            if (last != null) {
                chunks.add(new Chunk(file.finish(), records, last.offset(), ChunkRecords.checksum(last)));
            }
        }
    }

    /**
     * Handles offsets that compaction has removed. A record after the planned end may have replaced the missing one, so
     * the copy is extended to the last stable offset. The missing record may also be an expired tombstone, whose key is
     * then still in the earlier chunks.
     */
    private void onGap(long lastStable, boolean hasEarlierRecords) {
        end = Math.max(end, lastStable);
        if (position > endMax) {
            throw new CopyException("the compacted partition " + reader.partition()
                    + " grows faster than it is copied; raise --throttle");
        } else if (hasEarlierRecords && !mayLackTombstones && ageMillis(currentAtMillis) >= topic.tombstoneMillis()) {
            mayLackTombstones = true;
            warn("may contain deleted keys, because its copy took longer than delete.retention.ms; raise that setting");
        }
    }

    private void skipDeleted() {
        long earliest = Tasks.await(reader.offsets()).earliest();
        if (earliest <= position) {
            throw new CopyException(
                    reader.partition() + " no longer has offset " + position + "; run the backup again");
        }
        warnDeleted(position, earliest);
        restartAt(earliest);
    }

    private void restartAt(long offset) {
        chunks.clear();
        start = offset;
        position = offset;
        currentAtMillis = context.nowMillis().getAsLong();
    }

    /** A time in the future counts as very old, because the clock must have been wrong. */
    private long ageMillis(long sinceMillis) {
        long age = context.nowMillis().getAsLong() - sinceMillis;
        return age < 0 ? Long.MAX_VALUE : age;
    }

    private void warnDeleted(long from, long to) {
        warn("starts at offset " + to + ": offsets " + from + " to " + (to - 1)
                + " were deleted before they were copied");
    }

    private void warn(String problem) {
        context.warnings().accept(reader.partition() + " " + problem);
    }

    /** Returns empty if the offset is not in the log. */
    private Optional<FetchedRecords> fetch(long offset) {
        try {
            return Optional.of(Tasks.await(reader.fetch(offset, FETCH)));
        } catch (MillraceException e) {
            if (e.errorCode() != ErrorCode.OFFSET_OUT_OF_RANGE) {
                throw e;
            }
            return Optional.empty();
        }
    }
}
