package io.millrace.controller.quorum;

import io.millrace.controller.metadata.Applied;
import io.millrace.controller.metadata.ClusterMetadata;
import io.millrace.controller.metadata.MetadataResult;
import io.millrace.raft.membership.Membership;
import io.millrace.raft.membership.Membership.MemberType;
import io.millrace.raft.membership.MembershipCodec;
import io.millrace.raft.model.Entry;
import io.millrace.raft.model.EntryType;
import io.millrace.raft.model.Payload;
import io.millrace.raft.snapshot.Snapshot;
import io.millrace.raft.snapshot.StateMachine;
import java.util.List;
import java.util.Optional;
import java.util.Set;
import java.util.stream.Collectors;

/** The Raft state machine of the metadata group. */
public final class MetadataStateMachine implements StateMachine {
    private ClusterMetadata metadata;

    /** @param initialVoters the voters that the cluster was bootstrapped with; the same on every broker */
    public MetadataStateMachine(Set<Integer> initialVoters) {
        this.metadata = ClusterMetadata.initial(initialVoters);
    }

    public ClusterMetadata metadata() {
        return metadata;
    }

    @Override
    public void apply(Entry entry) {
        applyEntry(entry);
    }

    /** Applies the next entry and returns its result, if the entry is a command. */
    public Optional<MetadataResult> applyEntry(Entry entry) {
        if (entry.type() == EntryType.CONFIGURATION) {
            Membership membership = MembershipCodec.decode(entry.payload());
            metadata = metadata.applyConfiguration(
                    entry.index(),
                    brokersIn(membership, MemberType.VOTER, MemberType.REJOINING),
                    brokersIn(membership, MemberType.REJOINING));
            return Optional.empty();
        } else if (entry.type() != EntryType.DATA) {
            metadata = metadata.skip(entry.index());
            return Optional.empty();
        }
        Applied applied = metadata.apply(entry.index(), MetadataCodec.decode(entry.payload()));
        metadata = applied.next();
        return Optional.of(applied.result());
    }

    private static Set<Integer> brokersIn(Membership membership, MemberType... standings) {
        return membership.members().entrySet().stream()
                .filter(member -> List.of(standings).contains(member.getValue().type()))
                .map(member -> member.getKey().value())
                .collect(Collectors.toUnmodifiableSet());
    }

    @Override
    public Payload snapshot() {
        return MetadataCodec.encodeState(metadata);
    }

    @Override
    public void restore(Payload snapshot) {
        metadata = MetadataCodec.decodeState(snapshot);
    }

    @Override
    public int snapshotBytesMax() {
        return Snapshot.LARGE_STATE_BYTES_MAX;
    }
}
