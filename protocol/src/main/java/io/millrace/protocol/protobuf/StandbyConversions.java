package io.millrace.protocol.protobuf;

import io.millrace.protocol.TopicPartition;
import io.millrace.protocol.standby.ClusterRole;
import io.millrace.protocol.standby.CopierReport;
import io.millrace.protocol.v1.CopierProgress;
import io.millrace.protocol.v1.StandbyRole;

/** The conversions of the messages in {@code standby.proto}. Invalid values cause an IllegalArgumentException. */
public final class StandbyConversions {
    private StandbyConversions() {}

    public static StandbyRole toProto(ClusterRole role) {
        return StandbyRole.newBuilder()
                .setKind(StandbyRole.Kind.valueOf(role.kind().name()))
                .setEpoch(role.epoch())
                .setVersion(role.version())
                .setPeerClusterId(role.peer().clusterId())
                .setPeerAddress(role.peer().address())
                .setOffsetGap(role.offsetGap())
                .setChangedBy(role.changedBy())
                .build();
    }

    public static CopierProgress toProto(CopierReport report) {
        var progress = CopierProgress.newBuilder()
                .setRoleVersion(report.roleVersion())
                .setLagRecords(report.lagRecords())
                .setLagMillis(report.lagMillis())
                .setCaughtUp(report.caughtUp())
                .setContactAgeMillis(report.contactAgeMillis())
                .setStateAgeMillis(report.stateAgeMillis())
                .addAllProblems(report.problems());
        report.partitions().forEach(it -> progress.addPartitionsBuilder()
                .setTopic(it.partition().topic())
                .setPartition(it.partition().partition())
                .setCopiedEnd(it.copiedEnd())
                .setSourceEnd(it.sourceEnd())
                .setCompleteEnd(it.completeEnd()));
        return progress.build();
    }

    public static ClusterRole fromProto(StandbyRole role) {
        return new ClusterRole(
                ClusterRole.Kind.valueOf(role.getKind().name()),
                role.getEpoch(),
                role.getVersion(),
                new ClusterRole.Peer(role.getPeerClusterId(), role.getPeerAddress()),
                role.getOffsetGap(),
                role.getChangedBy());
    }

    public static CopierReport fromProto(CopierProgress progress) {
        var partitions = progress.getPartitionsList().stream()
                .map(it -> new CopierReport.PartitionLag(
                        new TopicPartition(it.getTopic(), it.getPartition()),
                        it.getCopiedEnd(),
                        it.getSourceEnd(),
                        it.getCompleteEnd()))
                .toList();
        return new CopierReport(
                progress.getRoleVersion(),
                progress.getLagRecords(),
                progress.getLagMillis(),
                progress.getCaughtUp(),
                progress.getContactAgeMillis(),
                progress.getStateAgeMillis(),
                partitions,
                progress.getProblemsList());
    }
}
