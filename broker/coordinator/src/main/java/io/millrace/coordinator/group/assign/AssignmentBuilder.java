package io.millrace.coordinator.group.assign;

import io.millrace.protocol.PartitionKey;
import java.util.HashMap;
import java.util.LinkedHashMap;
import java.util.Map;
import java.util.Optional;
import java.util.Set;
import java.util.SortedSet;
import java.util.TreeSet;

/** A mutable assignment that an assignor builds up. */
final class AssignmentBuilder {
    private final Map<String, SortedSet<PartitionKey>> byMember = new LinkedHashMap<>();
    private final Map<PartitionKey, AssignmentSpec.Member> owners = new HashMap<>();

    AssignmentBuilder(AssignmentSpec spec) {
        spec.members().forEach(member -> byMember.put(member.id(), new TreeSet<>()));
    }

    void assign(PartitionKey partition, AssignmentSpec.Member to) {
        AssignmentSpec.Member before = owners.put(partition, to);
        if (before != null) {
            of(before).remove(partition);
        }
        of(to).add(partition);
    }

    Optional<AssignmentSpec.Member> ownerOf(PartitionKey partition) {
        return Optional.ofNullable(owners.get(partition));
    }

    boolean isAssigned(PartitionKey partition) {
        return owners.containsKey(partition);
    }

    SortedSet<PartitionKey> of(AssignmentSpec.Member member) {
        return byMember.computeIfAbsent(member.id(), id -> new TreeSet<>());
    }

    int count(AssignmentSpec.Member member) {
        return of(member).size();
    }

    Map<String, Set<PartitionKey>> result() {
        return new LinkedHashMap<>(byMember);
    }
}
