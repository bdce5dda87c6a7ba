package io.millrace.copy.log;

import static io.millrace.copy.CopyException.refuseIf;

import com.google.common.base.Suppliers;
import io.millrace.client.MillraceClient;
import io.millrace.client.common.ErrorCode;
import io.millrace.client.common.MillraceException;
import io.millrace.client.consumer.FetchOptions;
import io.millrace.client.consumer.FetchedRecords;
import io.millrace.client.consumer.IsolationLevel;
import io.millrace.copy.Tasks;
import io.millrace.protocol.TopicPartition;
import io.millrace.protocol.record.DiscardedRange;
import io.millrace.protocol.record.RecordBatch;
import io.millrace.protocol.record.RecordBatchFilter;
import io.millrace.protocol.record.RecordBatches;
import io.millrace.protocol.record.StoredRecord;
import io.millrace.protocol.v1.GetIdentityRequest;
import io.millrace.protocol.v1.SecurityServiceGrpc;
import java.time.Duration;
import java.util.List;
import java.util.function.Consumer;
import java.util.function.LongUnaryOperator;
import java.util.function.Supplier;

/**
 * A reader of offset ranges in a Millrace. For a super user, it reads stored batches, to which no quota applies.
 * Thread-safe.
 */
public final class LogReader {
    private static final FetchOptions FETCH =
            FetchOptions.DEFAULT.withWaitMax(Duration.ZERO).withLinearizable(true);

    private final MillraceClient client;
    private final Supplier<Boolean> isSuperUser;

    public LogReader(MillraceClient client) {
        this.client = client;
        this.isSuperUser = Suppliers.memoize(
                () -> client.call(SecurityServiceGrpc.getGetIdentityMethod(), GetIdentityRequest.getDefaultInstance())
                        .getSuperUser());
    }

    /** Visits the committed records of a range that retention has not deleted. */
    public void forEachRecord(TopicPartition partition, long from, long until, Consumer<StoredRecord> visitor) {
        Consumer<StoredRecord> inRange = record -> {
            if (record.offset() >= from && record.offset() < until) {
                visitor.accept(record);
            }
        };
        if (isSuperUser.get()) {
            forEachBatch(
                    partition,
                    from,
                    until,
                    IsolationLevel.READ_COMMITTED,
                    batch -> recordsOf(batch).forEach(inRange));
            return;
        }
        scan(partition, from, until, offset -> {
            FetchedRecords fetched = Tasks.await(
                    client.reader(partition.topic(), partition.partition()).fetch(offset, FETCH));
            fetched.records().forEach(inRange);
            return fetched.nextOffset();
        });
    }

    /**
     * Visits the batches that overlap a range, including markers. The records below {@code from} are removed from the
     * first batch. The client must be a super user.
     */
    public void forEachBatch(
            TopicPartition partition, long from, long until, IsolationLevel isolation, Consumer<RecordBatch> visitor) {
        FetchOptions options =
                FETCH.withIsolationLevel(isolation).withBytesMax(until - from == 1 ? 1 : FETCH.bytesMax());
        scan(partition, from, until, offset -> {
            long next = offset;
            for (RecordBatch batch : RecordBatches.iterate(
                    client.reader(partition.topic(), partition.partition()).readBatches(0, offset, options))) {
                batch.validateStored();
                next = batch.nextOffset();
                if (batch.baseOffset() < until) {
                    visitor.accept(RecordBatchFilter.without(batch, List.of(new DiscardedRange(0, offset))));
                }
            }
            return next;
        });
    }

    /** Returns the records of a batch, or none for a marker. */
    public static Iterable<StoredRecord> recordsOf(RecordBatch batch) {
        return batch.isControl() ? List.of() : batch.records();
    }

    private void scan(TopicPartition partition, long from, long until, LongUnaryOperator fetch) {
        for (long position = from; position < until; ) {
            long next = position;
            try {
                next = fetch.applyAsLong(position);
            } catch (MillraceException e) {
                if (e.errorCode() != ErrorCode.OFFSET_OUT_OF_RANGE) {
                    throw e;
                }
            }
            if (next <= position) {
                next = LogBounds.read(client, partition).start(); // Retention can overtake the reader.
                refuseIf(
                        next <= position,
                        "cannot read " + partition + " from offset " + position
                                + ", because a transaction is still open; repeat the command");
            }
            position = next;
        }
    }
}
