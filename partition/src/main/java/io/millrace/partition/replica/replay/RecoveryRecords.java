package io.millrace.partition.replica.replay;

import io.millrace.partition.replica.api.PartitionRecovery;
import io.millrace.protocol.record.RecordBatchFilter;
import io.millrace.protocol.record.RecordBatches;
import io.millrace.protocol.record.TransactionMarker;
import io.millrace.raft.model.LogPosition;
import io.millrace.raft.model.Payload;
import io.millrace.raft.runtime.GroupRecovery;
import java.util.ArrayList;
import java.util.List;

/** The batches that a recovery appends to the log of its source: the offset gap, and then the transaction markers. Pure. */
public final class RecoveryRecords {
    private RecoveryRecords() {}

    /** Returns what the Raft member on this broker must know about the recovery. */
    public static GroupRecovery forMember(PartitionRecovery recovery, int brokerId) {
        return new GroupRecovery(
                recovery.generation(),
                recovery.term(),
                recovery.source()
                        .map(source -> new LogPosition(source.lastIndex(), source.lastTerm()))
                        .orElse(LogPosition.ZERO),
                recovery.source()
                        .filter(source -> source.brokerId() == brokerId)
                        .map(source -> new GroupRecovery.Takeover(batches(recovery, source))));
    }

    private static List<Payload> batches(PartitionRecovery recovery, PartitionRecovery.Source source) {
        List<Payload> batches = new ArrayList<>();
        // An upload takes whole batches, and the next one begins where the earlier uploads end.
        long uploadedEnd = Math.max(source.endOffset(), recovery.uploadedEndOffset());
        addGap(batches, source.endOffset(), uploadedEnd, recovery.term());
        addGap(batches, uploadedEnd, recovery.nextOffset(), recovery.term());
        long offset = recovery.nextOffset();
        for (PartitionRecovery.TransactionEnd end : source.transactions()) {
            byte[] batch = TransactionMarker.resolving(end.producerId(), end.epoch(), end.lastOffset(), end.commit())
                    .toBatch(source.newestMillis())
                    .toByteArray();
            int leaderEpoch = (int) Math.min(recovery.term(), Integer.MAX_VALUE);
            RecordBatches.assignOffsets(batch, 0, batch.length, offset++, leaderEpoch);
            batches.add(Payload.wrap(batch));
        }
        return batches;
    }

    private static void addGap(List<Payload> batches, long from, long until, long term) {
        for (long next = from; next < until; next += Integer.MAX_VALUE) {
            int offsets = (int) Math.min(until - next, Integer.MAX_VALUE);
            batches.add(Payload.wrap(
                    RecordBatchFilter.gap(next, offsets, term).bytes().toByteArray()));
        }
    }
}
