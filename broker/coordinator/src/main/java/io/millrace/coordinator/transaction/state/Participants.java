package io.millrace.coordinator.transaction.state;

import io.millrace.coordinator.format.StoredParticipants;
import io.millrace.coordinator.runtime.CommonMessages;
import io.millrace.protocol.PartitionKey;
import java.util.Collections;
import java.util.Set;
import java.util.SortedSet;
import java.util.TreeSet;

/** The partitions and consumer groups that take part in a transaction. Immutable. */
public record Participants(SortedSet<PartitionKey> partitions, SortedSet<String> groups) {
    public static final Participants NONE = new Participants(new TreeSet<>(), new TreeSet<>());

    public Participants {
        partitions = Collections.unmodifiableSortedSet(new TreeSet<>(partitions));
        groups = Collections.unmodifiableSortedSet(new TreeSet<>(groups));
    }

    public static Participants ofPartition(PartitionKey partition) {
        return new Participants(new TreeSet<>(Set.of(partition)), NONE.groups);
    }

    public static Participants ofGroup(String group) {
        return new Participants(NONE.partitions, new TreeSet<>(Set.of(group)));
    }

    public static Participants of(StoredParticipants stored) {
        SortedSet<PartitionKey> partitions = new TreeSet<>();
        stored.getPartitionsList().forEach(it -> partitions.add(CommonMessages.decode(it)));
        return new Participants(partitions, new TreeSet<>(stored.getGroupsList()));
    }

    public StoredParticipants toMessage() {
        StoredParticipants.Builder stored = StoredParticipants.newBuilder().addAllGroups(groups);
        partitions.forEach(key -> stored.addPartitions(CommonMessages.encode(key)));
        return stored.build();
    }

    public Participants plus(Participants other) {
        SortedSet<PartitionKey> allPartitions = new TreeSet<>(partitions);
        SortedSet<String> allGroups = new TreeSet<>(groups);
        allPartitions.addAll(other.partitions);
        allGroups.addAll(other.groups);
        return new Participants(allPartitions, allGroups);
    }

    public boolean containsAll(Participants other) {
        return partitions.containsAll(other.partitions) && groups.containsAll(other.groups);
    }
}
