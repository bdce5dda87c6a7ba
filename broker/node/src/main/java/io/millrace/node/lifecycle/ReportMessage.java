package io.millrace.node.lifecycle;

import akka.actor.typed.ActorRef;
import io.millrace.common.serialization.JacksonSerializable;
import io.millrace.common.serialization.SerialName;
import io.millrace.partition.routing.ReplicaId;
import io.millrace.raft.model.LogPosition;
import io.millrace.raft.routing.GroupKey;
import java.nio.ByteBuffer;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;

/**
 * A {@link ReportBatch} as it is sent between brokers.
 *
 * @param sender the address of the sender, which changes when its broker restarts
 * @param occupancy {@code HIGH} if the sender is crowded, and otherwise {@code NORMAL}
 * @param reports for each group: int64 topic id, int32 partition, int8 kind, int64 index, int64 term
 */
@SerialName("passivation.reports")
record ReportMessage(
        int from,
        ActorRef<ReportMessage> sender,
        long round,
        boolean response,
        String occupancy,
        Fitness fitness,
        ByteBuffer reports)
        implements ReplicaManager.Command, JacksonSerializable {
    /** The name under which each broker receives these messages. */
    static final String SERVICE = "report-exchange";

    private static final int REPORT_BYTES = 3 * Long.BYTES + Integer.BYTES + 1;
    private static final List<MemberReport.Kind> KINDS = List.of(MemberReport.Kind.values());

    static ReportMessage of(int from, ActorRef<ReportMessage> sender, ReportBatch batch) {
        ByteBuffer bytes = ByteBuffer.allocate(batch.reports().size() * REPORT_BYTES);
        batch.reports().forEach((id, report) -> {
            bytes.putLong(id.topicId()).putInt(id.partition()).put((byte) KINDS.indexOf(report.kind()));
            bytes.putLong(report.last().index()).putLong(report.last().term());
        });
        BrokerStatus status = batch.status();
        return new ReportMessage(
                from,
                sender,
                batch.round(),
                batch.response(),
                status.crowded() ? "HIGH" : "NORMAL",
                status.fitness(),
                bytes.flip());
    }

    /** Omits the groups without a local replica. If one is assigned later, this broker asks for their reports. */
    ReportBatch toBatch(Map<GroupKey, ReplicaAddress> localReplicas) {
        Map<ReplicaId, MemberReport> known = new LinkedHashMap<>();
        for (ByteBuffer bytes = reports.duplicate(); bytes.remaining() >= REPORT_BYTES; ) {
            ReplicaAddress local = localReplicas.get(new GroupKey(bytes.getLong(), bytes.getInt()));
            int kind = Byte.toUnsignedInt(bytes.get());
            LogPosition last = new LogPosition(bytes.getLong(), bytes.getLong());
            if (local != null) {
                known.put(
                        local.id, kind < KINDS.size() ? new MemberReport(KINDS.get(kind), last) : MemberReport.UNKNOWN);
            }
        }
        var status = new BrokerStatus(fitness, !"NORMAL".equals(occupancy));
        return new ReportBatch(round, response, status, known);
    }
}
