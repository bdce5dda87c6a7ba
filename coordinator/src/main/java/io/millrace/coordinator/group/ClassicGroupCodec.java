package io.millrace.coordinator.group;

import com.google.protobuf.ByteString;
import io.millrace.coordinator.classic.ClassicGroupMetadata;
import io.millrace.coordinator.classic.ClassicGroupMetadata.Phase;
import io.millrace.coordinator.classic.ClassicMember;
import io.millrace.coordinator.format.StoredClassicGroup;
import io.millrace.coordinator.format.StoredClassicMember;
import io.millrace.node.capacity.Owner;
import io.millrace.protocol.Bytes;
import java.io.IOException;
import java.util.ArrayList;
import java.util.HashMap;
import java.util.List;
import java.util.Map;

/** The conversion between the metadata of a classic group and its message in {@code group_records.proto}. */
final class ClassicGroupCodec {
    /** The index of a phase is its stored number. */
    private static final List<Phase> PHASES =
            List.of(Phase.EMPTY, Phase.PREPARING_REBALANCE, Phase.COMPLETING_REBALANCE, Phase.STABLE);

    private ClassicGroupCodec() {}

    static StoredClassicGroup encode(ClassicGroupMetadata group) {
        StoredClassicGroup.Builder stored = StoredClassicGroup.newBuilder()
                .setGeneration(group.generation())
                .setPhase(PHASES.indexOf(group.phase()))
                .setProtocolType(group.protocolType())
                .setProtocol(group.protocol())
                .setLeader(group.leader());
        for (ClassicMember member : group.members()) {
            StoredClassicMember.Builder builder = stored.addMembersBuilder()
                    .setMemberId(member.id())
                    .setInstanceId(member.instanceId())
                    .setClientId(member.clientId())
                    .setClientHost(member.clientHost())
                    .setOwner(member.owner().principal())
                    .setOwnerExempt(member.owner().exempt())
                    .setSessionTimeoutMillis(member.sessionTimeoutMillis())
                    .setRebalanceTimeoutMillis(member.rebalanceTimeoutMillis());
            member.protocols().forEach(protocol -> builder.addProtocolsBuilder()
                    .setName(protocol.name())
                    .setMetadata(ByteString.copyFrom(protocol.metadata().asByteBuffer())));
            if (group.assignments().containsKey(member.id())) {
                builder.setAssignment(
                        ByteString.copyFrom(group.assignment(member.id()).asByteBuffer()));
            }
        }
        return stored.build();
    }

    static ClassicGroupMetadata decode(StoredClassicGroup stored) throws IOException {
        if (stored.getPhase() < 0
                || stored.getPhase() >= PHASES.size()
                || stored.getMembersList().stream().anyMatch(member -> member.getProtocolsCount() == 0)) {
            throw new IOException("the classic group has an unknown phase, or a member without protocols");
        }
        List<ClassicMember> members = new ArrayList<>();
        Map<String, Bytes> assignments = new HashMap<>();
        for (StoredClassicMember member : stored.getMembersList()) {
            members.add(new ClassicMember(
                    member.getMemberId(),
                    member.getInstanceId(),
                    member.getClientId(),
                    member.getClientHost(),
                    member.getSessionTimeoutMillis(),
                    member.getRebalanceTimeoutMillis(),
                    member.getProtocolsList().stream()
                            .map(protocol -> new ClassicMember.Protocol(
                                    protocol.getName(),
                                    Bytes.wrap(protocol.getMetadata().toByteArray())))
                            .toList(),
                    new Owner(member.getOwner(), member.getOwnerExempt())));
            if (member.hasAssignment()) {
                assignments.put(
                        member.getMemberId(), Bytes.wrap(member.getAssignment().toByteArray()));
            }
        }
        return new ClassicGroupMetadata(
                stored.getGeneration(),
                PHASES.get(stored.getPhase()),
                stored.getProtocolType(),
                stored.getProtocol(),
                stored.getLeader(),
                members,
                assignments);
    }
}
