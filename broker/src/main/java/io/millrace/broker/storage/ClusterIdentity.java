package io.millrace.broker.storage;

import java.util.Collections;
import java.util.Set;
import java.util.TreeSet;

/**
 * The facts that are fixed when a cluster is bootstrapped. Every broker stores a copy before it joins.
 *
 * @param clusterId a random UUID
 * @param initialVoters the first configuration of the metadata Raft group
 * @param bootstrapDirectoryIds the data directories of the initial voters that took part in the bootstrap. Only these may
 *     vote with an empty log; any other directory might replace one that has voted before (compare KIP-853)
 */
public record ClusterIdentity(String clusterId, Set<Integer> initialVoters, Set<String> bootstrapDirectoryIds) {
    public ClusterIdentity {
        if (clusterId.isBlank() || initialVoters.isEmpty()) {
            throw new IllegalArgumentException("a cluster needs an id and at least one initial voter");
        }
        initialVoters = Collections.unmodifiableSet(new TreeSet<>(initialVoters));
        bootstrapDirectoryIds = Collections.unmodifiableSet(new TreeSet<>(bootstrapDirectoryIds));
    }
}
