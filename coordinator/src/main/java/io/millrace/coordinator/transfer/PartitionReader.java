package io.millrace.coordinator.transfer;

import io.millrace.controller.metadata.ClusterMetadata;
import io.millrace.coordinator.transfer.model.ReadResult;
import io.millrace.node.capacity.CapacityUsage;
import io.millrace.node.error.ApiError;
import io.millrace.node.error.ApiException;
import io.millrace.node.routing.PartitionGateway;
import io.millrace.node.routing.PartitionRequest;
import io.millrace.node.routing.PartitionTarget;
import io.millrace.partition.replica.api.PartitionReply;
import io.millrace.partition.replica.api.ReadMode;
import io.millrace.protocol.Bytes;
import io.millrace.protocol.PartitionKey;
import io.millrace.protocol.record.BatchStamp;
import io.millrace.protocol.record.Header;
import io.millrace.protocol.record.RecordBatch;
import io.millrace.protocol.record.RecordCursor;
import io.millrace.protocol.record.RecordLimits;
import io.millrace.protocol.record.StoredRecord;
import java.util.ArrayList;
import java.util.List;
import java.util.NavigableSet;
import java.util.OptionalLong;
import java.util.TreeSet;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.CompletionStage;
import java.util.function.Consumer;
import java.util.function.Function;
import java.util.function.Supplier;
import org.jspecify.annotations.Nullable;

/**
 * The reader with which coordinators get decoded records from any partition, by default only committed ones.
 * Each call is one attempt, whose stage fails after a transient problem. Thread-safe.
 *
 * <p>Each of its threads decompresses one batch at a time, and copies the selected records out of it.
 */
public final class PartitionReader {
    private static final long ATTEMPT_TIMEOUT_MILLIS = 5_000;
    private static final int FETCH_BYTES_MAX = 512 << 10;

    private final TransferPool pool;
    private final TopicResolver topics;
    private final PartitionGateway gateway;
    private final boolean readCommitted;

    public PartitionReader(Supplier<ClusterMetadata> metadata, PartitionGateway gateway) {
        this(new TransferPool("internal-reader"), new TopicResolver(metadata), gateway, true);
    }

    private PartitionReader(TransferPool pool, TopicResolver topics, PartitionGateway gateway, boolean readCommitted) {
        this.pool = pool;
        this.topics = topics;
        this.gateway = gateway;
        this.readCommitted = readCommitted;
    }

    /** Returns a reader that shares this one's threads and memory. */
    public PartitionReader withIsolation(boolean committedOnly) {
        return new PartitionReader(pool, topics, gateway, committedOnly);
    }

    /** Returns the bytes in progress. */
    public CapacityUsage usage() {
        return pool.usage();
    }

    /**
     * Reads from an offset, or from the log start offset if that is higher.
     *
     * @param bytesMax the limit on the uncompressed size; the first record is returned even if it is larger
     * @param waitMillis how long to wait if there are no records
     * @param then applied to the result on the reader's threads, where it may evaluate a filter
     */
    public <T> CompletionStage<T> read(
            PartitionKey partition,
            long offset,
            int recordsMax,
            int bytesMax,
            long waitMillis,
            Function<ReadResult, T> then) {
        return pool.submit(
                0, () -> fetch(partition, new Selection(offset, null, recordsMax, bytesMax), waitMillis, then));
    }

    /** Reads the records at some offsets. Those from the result's next offset on did not fit, or are not stable yet. */
    public CompletionStage<ReadResult> readAt(PartitionKey partition, List<Long> offsets, int bytesMax) {
        return pool.submit(0, () -> {
            NavigableSet<Long> wanted = new TreeSet<>(offsets);
            Selection selection = new Selection(wanted.isEmpty() ? 0 : wanted.first(), wanted, wanted.size(), bytesMax);
            return fetch(partition, selection, 0, result -> result);
        });
    }

    /**
     * Reads batches from the leader, including those of open and aborted transactions.
     *
     * @param deadlineMillis a time on the gateway's clock
     * @param then runs on the reader's threads, where it may decompress the batches
     */
    public CompletionStage<Void> readUncommitted(
            PartitionTarget target, long offset, int bytesMax, long deadlineMillis, Consumer<List<RecordBatch>> then) {
        return gateway.send(target, new PartitionRequest.Fetch(offset, bytesMax, 1, 0, ReadMode.LEADER), deadlineMillis)
                .response()
                .thenApply(reply -> ((PartitionReply.Fetched) reply).batches())
                .thenCompose(
                        slice -> pool.submit(slice.sizeBytes(), () -> CompletableFuture.completedFuture(slice.batches())
                                .thenAccept(then)));
    }

    /** Returns a copy of the cursor's record that does not retain its batch. */
    public static StoredRecord copyOf(RecordCursor cursor) {
        List<Header> headers = cursor.headers().stream()
                .map(header -> new Header(header.key(), copy(header.value())))
                .toList();
        return new StoredRecord(
                cursor.offset(), cursor.timestampMillis(), copy(cursor.key()), copy(cursor.value()), headers);
    }

    private static @Nullable Bytes copy(@Nullable Bytes slice) {
        return slice == null ? null : Bytes.wrap(slice.toByteArray());
    }

    /** Returns the current offsets of a partition. Fails with UNKNOWN_TOPIC if the topic is deleted. */
    public CompletionStage<PartitionReply.Offsets> offsets(PartitionKey partition) {
        return offsets(partition, OptionalLong.empty());
    }

    /** Also looks up the first record with this timestamp or a later one. */
    public CompletionStage<PartitionReply.Offsets> offsets(PartitionKey partition, OptionalLong timestampMillis) {
        return CompletableFuture.completedFuture(partition)
                .thenCompose(key -> gateway.send(
                                topics.target(key).orElseThrow(() -> new ApiError.UnknownTopic("id " + key.topicId())
                                        .asException()),
                                new PartitionRequest.Offsets(timestampMillis, ReadMode.LEADER),
                                gateway.nowMillis() + ATTEMPT_TIMEOUT_MILLIS)
                        .response())
                .thenApply(PartitionReply.Offsets.class::cast);
    }

    private <T> CompletionStage<T> fetch(
            PartitionKey partition, Selection selection, long waitMillis, Function<ReadResult, T> then) {
        long from = selection.next;
        PartitionTarget target = topics.target(partition).orElse(null);
        if (target == null) {
            return CompletableFuture.completedFuture(
                    then.apply(new ReadResult(List.of(), List.of(), from, 0, from, true)));
        }
        int fetchBytes = Math.max(1, Math.min(selection.bytesMax, FETCH_BYTES_MAX));
        return fetchNearest(target, from, fetchBytes, waitMillis)
                .<CompletionStage<T>>handle((reply, thrown) -> {
                    if (thrown == null) {
                        PartitionReply.Fetched fetched = (PartitionReply.Fetched) reply;
                        return pool.submit(
                                fetched.batches().sizeBytes(), () -> decode(partition, selection, fetched, then));
                    } else if (ApiException.unwrap(thrown) instanceof ApiException known
                            && known.error() instanceof ApiError.OffsetOutOfRange range
                            && from < range.earliest()) {
                        // Retention has overtaken the reader. The caller sees the gap in the log start offset.
                        selection.next = range.earliest();
                        return pool.submit(0, () -> fetch(partition, selection, 0, then));
                    }
                    return CompletableFuture.failedFuture(thrown);
                })
                .thenCompose(stage -> stage);
    }

    /** Prefers this broker's replica. Only the leader is trusted with an empty result, because a follower can lag. */
    private CompletionStage<PartitionReply> fetchNearest(
            PartitionTarget target, long from, int bytes, long waitMillis) {
        long waitUntil = gateway.nowMillis() + waitMillis;
        long deadline = waitUntil + ATTEMPT_TIMEOUT_MILLIS;
        PartitionRequest fromLeader =
                new PartitionRequest.Fetch(from, bytes, 1, waitUntil, ReadMode.leader(readCommitted));
        ReadMode anyReplica = new ReadMode(true, false, readCommitted);
        return gateway.send(target, new PartitionRequest.Fetch(from, bytes, 1, 0, anyReplica), deadline)
                .response()
                .thenCompose(reply -> ((PartitionReply.Fetched) reply).batches().isEmpty()
                        ? gateway.send(target, fromLeader, deadline).response()
                        : CompletableFuture.completedFuture(reply));
    }

    private <T> CompletionStage<T> decode(
            PartitionKey partition, Selection selection, PartitionReply.Fetched fetched, Function<ReadResult, T> then) {
        long from = selection.next;
        boolean hasCapacity = selection.addAll(fetched.batches().batches());
        Long remaining = selection.wanted == null ? null : selection.wanted.ceiling(selection.next);
        // Continue at the next wanted offset. A fetch without progress has reached the end of the readable log.
        if (hasCapacity && selection.next > from && remaining != null) {
            selection.next = remaining;
            return fetch(partition, selection, 0, then);
        }
        return CompletableFuture.completedFuture(then.apply(new ReadResult(
                selection.records,
                selection.stamps,
                selection.next,
                fetched.logStartOffset(),
                fetched.lastStableOffset(),
                false)));
    }

    /** The progress of one read. One thread uses it at a time. */
    private static final class Selection {
        final List<StoredRecord> records = new ArrayList<>();
        final List<BatchStamp> stamps = new ArrayList<>();

        /** Null to select every offset. */
        final @Nullable NavigableSet<Long> wanted;

        final int recordsMax;
        final int bytesMax;
        long bytes;

        /** Invariant: each wanted record from the start of the read to below this offset is selected, or is gone. */
        long next;

        Selection(long next, @Nullable NavigableSet<Long> wanted, int recordsMax, int bytesMax) {
            this.next = next;
            this.wanted = wanted;
            this.recordsMax = recordsMax;
            this.bytesMax = bytesMax;
        }

        /** Returns false if it stopped at a record that does not fit. */
        boolean addAll(List<RecordBatch> batches) {
            for (RecordBatch batch : batches) {
                boolean isWanted = wanted == null
                        || !wanted.subSet(batch.baseOffset(), batch.nextOffset())
                                .isEmpty();
                if (isWanted && !batch.isControl() && !add(batch.cursor(), BatchStamp.of(batch))) {
                    return false;
                }
                next = Math.max(next, batch.nextOffset());
            }
            return true;
        }

        private boolean add(RecordCursor cursor, BatchStamp stamp) {
            while (cursor.next()) {
                long offset = cursor.offset();
                // A fetch returns whole batches, so the first one can start below the requested offset.
                if (offset < next || (wanted != null && !wanted.contains(offset))) {
                    continue;
                }
                bytes += cursor.sizeInBytes();
                // A caller that names offsets has already counted their headers.
                bytes += wanted == null ? RecordLimits.headerOverheadBytes(cursor.headerCount()) : 0;
                if (records.size() >= recordsMax || (bytes > bytesMax && !records.isEmpty())) {
                    next = offset;
                    return false;
                }
                records.add(copyOf(cursor));
                stamps.add(stamp);
            }
            return true;
        }
    }
}
