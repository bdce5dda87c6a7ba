package io.millrace.requests.recovery;

import io.millrace.controller.metadata.MetadataCommand;
import io.millrace.partition.replica.api.PartitionRecovery;
import io.millrace.protocol.v1.PartitionRecoveryPlan;
import java.util.List;
import org.jspecify.annotations.Nullable;

/** The conversion of a recovery's decisions to the messages of the API. */
final class RecoveryConversions {
    private RecoveryConversions() {}

    /** @param next null unless the partition is recovered */
    static PartitionRecoveryPlan toMessage(
            RecoveryPlanner.Choice choice, MetadataCommand.@Nullable RecoveredPartition next) {
        PartitionRecoveryPlan.Builder plan = PartitionRecoveryPlan.newBuilder()
                .setTopic(choice.topic().name())
                .setPartition(choice.partition())
                .setAction(choice.action())
                .setReason(choice.reason());
        if (next != null) {
            PartitionRecovery recovery = next.recovery();
            PartitionRecovery.Source source = recovery.source().orElseThrow();
            plan.setSourceBroker(source.brokerId())
                    .setEndOffset(Math.max(source.endOffset(), recovery.uploadedEndOffset()))
                    .setNextOffset(recovery.nextOffset() + source.transactions().size())
                    .setNewestTimestampMillis(Math.max(0, source.newestMillis()));
            reportedTransactions(recovery)
                    .forEach(end -> plan.addTransactionsBuilder()
                            .setProducerId(end.producerId())
                            .setFirstOffset(end.firstOffset())
                            .setLastOffset(end.lastOffset())
                            .setCommitted(end.commit()));
        }
        return plan.build();
    }

    /** Omits the transactions whose records were uploaded. The object store has their real outcome. */
    static List<PartitionRecovery.TransactionEnd> reportedTransactions(PartitionRecovery recovery) {
        return recovery.source().stream()
                .flatMap(source -> source.transactions().stream())
                .filter(end -> end.lastOffset() >= recovery.uploadedEndOffset())
                .toList();
    }
}
