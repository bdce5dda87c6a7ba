package io.millrace.node.storage;

import com.fasterxml.jackson.annotation.JsonSetter;
import com.fasterxml.jackson.annotation.Nulls;
import java.util.ArrayList;
import java.util.Collections;
import java.util.List;
import java.util.Set;
import java.util.TreeSet;

/**
 * The facts that are fixed when a cluster is bootstrapped. Every broker stores a copy before it joins.
 *
 * @param clusterId a random UUID
 * @param initialVoters the first configuration of the metadata Raft group
 * @param bootstrapDirectoryIds the data directories of the initial voters that took part in the bootstrap. Only these may
 *     vote with an empty log; any other directory might replace one that has voted before (compare KIP-853)
 * @param replacedClusterIds the clusters from which this one was recovered (docs/dev/recovery.md#disaster-recovery)
 */
public record ClusterIdentity(
        String clusterId,
        Set<Integer> initialVoters,
        Set<String> bootstrapDirectoryIds,
        @JsonSetter(nulls = Nulls.AS_EMPTY) List<String> replacedClusterIds) {
    public ClusterIdentity {
        if (clusterId.isBlank() || initialVoters.isEmpty()) {
            throw new IllegalArgumentException("a cluster needs an id and at least one initial voter");
        }
        initialVoters = Collections.unmodifiableSet(new TreeSet<>(initialVoters));
        bootstrapDirectoryIds = Collections.unmodifiableSet(new TreeSet<>(bootstrapDirectoryIds));
        replacedClusterIds = List.copyOf(replacedClusterIds);
    }

    /** Creates the identity of a newly bootstrapped cluster. */
    public ClusterIdentity(String clusterId, Set<Integer> initialVoters, Set<String> bootstrapDirectoryIds) {
        this(clusterId, initialVoters, bootstrapDirectoryIds, List.of());
    }

    /** Returns the id with which the cluster was bootstrapped, before any disaster recovery. */
    public String originalId() {
        return replacedClusterIds.isEmpty() ? clusterId : replacedClusterIds.get(0);
    }

    /** Returns the identity of the cluster that replaces this one in a disaster recovery. */
    public ClusterIdentity successor(String newClusterId, int voter) {
        List<String> replaced = new ArrayList<>(replacedClusterIds);
        replaced.add(clusterId);
        return new ClusterIdentity(newClusterId, Set.of(voter), Set.of(), replaced);
    }
}
