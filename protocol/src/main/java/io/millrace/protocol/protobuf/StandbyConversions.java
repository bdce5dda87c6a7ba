package io.millrace.protocol.protobuf;

import io.millrace.protocol.OffsetGaps;
import io.millrace.protocol.TopicPartition;
import io.millrace.protocol.standby.ClusterRole;
import io.millrace.protocol.standby.CopierReport;
import io.millrace.protocol.v1.CopierProgress;
import io.millrace.protocol.v1.OffsetGap;
import io.millrace.protocol.v1.StandbyRole;
import java.util.ArrayList;
import java.util.List;
import java.util.NavigableMap;
import java.util.SortedMap;
import java.util.TreeMap;
import java.util.stream.Collectors;

/** The conversions of the messages in {@code standby.proto}. Invalid values cause an IllegalArgumentException. */
public final class StandbyConversions {
    private StandbyConversions() {}

    /** Converts the gaps of a topic, which are keyed by partition number. */
    public static List<OffsetGap> toProto(SortedMap<Integer, OffsetGaps> gaps) {
        List<OffsetGap> all = new ArrayList<>();
        gaps.forEach((partition, own) -> own.ranges()
                .forEach(gap -> all.add(OffsetGap.newBuilder()
                        .setPartition(partition)
                        .setFrom(gap.from())
                        .setUntil(gap.until())
                        .build())));
        return all;
    }

    /**
     * Returns the gaps of a topic by partition number.
     *
     * @throws IllegalArgumentException if they are invalid
     */
    public static NavigableMap<Integer, OffsetGaps> fromProto(List<OffsetGap> gaps) {
        NavigableMap<Integer, OffsetGaps> all = new TreeMap<>();
        gaps.stream()
                .collect(Collectors.groupingBy(OffsetGap::getPartition))
                .forEach((partition, own) -> all.put(
                        partition,
                        new OffsetGaps(own.stream()
                                .map(it -> new OffsetGaps.Gap(it.getFrom(), it.getUntil()))
                                .toList())));
        return all;
    }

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
                .addAllProblems(report.problems())
                .setAtomic(report.atomic());
        report.partitions()
                .forEach(it -> progress.addPartitionsBuilder()
                        .setTopic(it.partition().topic())
                        .setPartition(it.partition().partition())
                        .setCopiedEnd(it.copiedEnd())
                        .setSourceEnd(it.sourceEnd()));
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
                        new TopicPartition(it.getTopic(), it.getPartition()), it.getCopiedEnd(), it.getSourceEnd()))
                .toList();
        return new CopierReport(
                progress.getRoleVersion(),
                progress.getLagRecords(),
                progress.getLagMillis(),
                progress.getCaughtUp(),
                progress.getContactAgeMillis(),
                progress.getStateAgeMillis(),
                partitions,
                progress.getProblemsList(),
                progress.getAtomic());
    }
}
