package io.millrace.coordinator.runtime;

import io.millrace.coordinator.format.StoredDemotion;
import io.millrace.coordinator.runtime.CoordinatorSettings.Unreadable;
import io.millrace.protocol.Bytes;
import io.millrace.protocol.record.Compression;
import io.millrace.protocol.record.RecordBatch;
import io.millrace.protocol.record.RecordBatchBuilder;
import io.millrace.protocol.record.StoredRecord;
import io.millrace.raft.log.LogSlice;
import io.millrace.raft.model.Payload;
import java.io.IOException;
import java.nio.charset.StandardCharsets;
import java.util.List;
import java.util.Objects;
import java.util.Optional;
import java.util.function.Consumer;

/** The conversion between coordinator records and record batches. Each coordinator record is one log record. */
final class CoordinatorLog {
    private static final Bytes DEMOTION_KEY = Bytes.utf8("demotion");

    /** Larger batches are compressed, because a log entry must fit into one replication message. */
    private static final int PLAIN_BYTES_MAX = 512 << 10;

    /** An encoded coordinator record. */
    record Entry(Bytes key, Bytes value) {
        /** Encodes records that have the same key. They share one copy of it, which can be far larger than a value. */
        static <R> List<Entry> allOf(RecordCodec<R> codec, String key, List<R> records) {
            Bytes shared = Bytes.wrap(key.getBytes(StandardCharsets.UTF_8));
            return records.stream()
                    .map(record -> new Entry(shared, codec.encode(record)))
                    .toList();
        }

        int sizeBytes() {
            return key.size() + value.size();
        }
    }

    /**
     * A record that cannot be replayed.
     *
     * @param key empty if the key is unreadable too
     */
    record Problem(long offset, String key, Unreadable reason) {}

    private CoordinatorLog() {}

    static Payload encode(List<Entry> entries, long nowMillis) {
        RecordBatchBuilder batch = new RecordBatchBuilder(Integer.MAX_VALUE);
        long bytes = 0;
        for (Entry entry : entries) {
            if (!batch.tryAppend(nowMillis, entry.key(), entry.value(), List.of())) {
                throw new IllegalStateException("cannot append a record of " + entry.sizeBytes() + " bytes");
            }
            bytes += entry.sizeBytes();
        }
        Bytes built = batch.build(bytes > PLAIN_BYTES_MAX ? Compression.GZIP : Compression.NONE);
        return Payload.wrap(built.unsafeArray(), built.unsafeOffset(), built.size());
    }

    /**
     * Replays all records from an offset on. A record of an unknown type is skipped. A malformed record is replaced by
     * {@link RecordCodec#damaged}, or skipped if it has no key.
     *
     * @return the offset after the last record, or {@code from} if there are none
     */
    static <R> long replay(
            LogSlice slice, long from, RecordCodec<R> codec, Consumer<R> consumer, Consumer<Problem> onProblem) {
        long next = from;
        for (RecordBatch batch : slice.batches()) {
            for (StoredRecord record : batch.records()) {
                if (record.offset() >= from && demotionOf(record) == 0) {
                    try {
                        decode(record, codec, onProblem).ifPresent(consumer);
                    } catch (RuntimeException e) {
                        // The state may be changed in part, so loading cannot continue.
                        onProblem.accept(new Problem(record.offset(), "", Unreadable.MALFORMED));
                        throw e;
                    }
                }
            }
            next = Math.max(next, batch.nextOffset());
        }
        return next;
    }

    /** Returns the record that stores the version of the role with which the cluster was demoted. */
    static Entry demotion(long roleVersion) {
        return new Entry(
                DEMOTION_KEY,
                Bytes.wrap(StoredDemotion.newBuilder()
                        .setRoleVersion(roleVersion)
                        .build()
                        .toByteArray()));
    }

    /** Returns the role version of the last demotion in a slice, or 0. */
    static long lastDemotion(LogSlice slice) {
        long version = 0;
        for (RecordBatch batch : slice.batches()) {
            for (StoredRecord record : batch.records()) {
                version = Math.max(version, demotionOf(record));
            }
        }
        return version;
    }

    /**
     * A group can be named "demotion" too, but no record of a coordinator uses the field number of the role version.
     */
    private static long demotionOf(StoredRecord record) {
        Bytes value = record.value();
        try {
            return value != null && Objects.equals(DEMOTION_KEY, record.key())
                    ? StoredDemotion.parseFrom(value.asByteBuffer()).getRoleVersion()
                    : 0;
        } catch (IOException e) {
            return 0; // The coordinator's own codec reports it.
        }
    }

    private static <R> Optional<R> decode(StoredRecord record, RecordCodec<R> codec, Consumer<Problem> onProblem) {
        Bytes keyBytes = record.key();
        Bytes value = record.value();
        if (keyBytes == null || keyBytes.size() == 0) {
            onProblem.accept(new Problem(record.offset(), "", Unreadable.MALFORMED));
            return Optional.empty();
        }
        String key =
                new String(keyBytes.unsafeArray(), keyBytes.unsafeOffset(), keyBytes.size(), StandardCharsets.UTF_8);
        try {
            Optional<R> decoded =
                    codec.decode(key, Optional.ofNullable(value).orElseThrow(() -> new IOException("no value")));
            if (decoded.isEmpty()) {
                onProblem.accept(new Problem(record.offset(), key, Unreadable.UNKNOWN_TYPE));
            }
            return decoded;
        } catch (IOException | RuntimeException e) {
            onProblem.accept(new Problem(record.offset(), key, Unreadable.MALFORMED));
            return Optional.of(codec.damaged(key));
        }
    }
}
