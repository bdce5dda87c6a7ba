package io.millrace.node.storage;

import io.millrace.controller.metadata.ClusterMetadata;
import io.millrace.controller.metadata.Endpoint;
import java.util.Collections;
import java.util.Map;
import java.util.Set;
import java.util.TreeMap;
import java.util.TreeSet;

/**
 * A cached copy of the cluster's membership. A starting broker uses it to find its peers before it can read the
 * metadata log. It may be out of date, so Raft never counts votes by it.
 *
 * @param metadataIndex a metadata log index at which this copy was current; a higher index is a newer copy
 * @param voters the metadata voters
 * @param targetVoters the voters after the change in progress, if any
 * @param httpEndpoints the advertised HTTP address of each registered broker, by broker id
 */
public record KnownMembers(
        long metadataIndex, Set<Integer> voters, Set<Integer> targetVoters, Map<Integer, Endpoint> httpEndpoints) {
    public KnownMembers {
        voters = Collections.unmodifiableSet(new TreeSet<>(voters));
        targetVoters = Collections.unmodifiableSet(new TreeSet<>(targetVoters));
        httpEndpoints = Collections.unmodifiableMap(new TreeMap<>(httpEndpoints));
    }

    /** Returns the membership according to this metadata. */
    public static KnownMembers of(ClusterMetadata metadata) {
        Map<Integer, Endpoint> endpoints = new TreeMap<>();
        metadata.brokers().forEach((id, broker) -> endpoints.put(id, broker.http()));
        return new KnownMembers(
                metadata.appliedIndex(),
                metadata.quorum().voters(),
                metadata.quorum().target(),
                endpoints);
    }

    /** Returns the ids of all registered brokers and voters. */
    public Set<Integer> brokerIds() {
        Set<Integer> ids = new TreeSet<>(httpEndpoints.keySet());
        ids.addAll(voters);
        return ids;
    }

    /** Returns whether this copy is newer than {@code other} and has different contents. */
    boolean supersedes(KnownMembers other) {
        return metadataIndex > other.metadataIndex
                && !equals(new KnownMembers(metadataIndex, other.voters, other.targetVoters, other.httpEndpoints));
    }
}
