package io.millrace.client.admin;

import java.util.Collections;
import java.util.List;
import java.util.OptionalInt;
import java.util.OptionalLong;
import java.util.SortedMap;
import java.util.TreeMap;
import java.util.UUID;

/**
 * A topic and its partitions.
 *
 * @param name unique now
 * @param id a compact key that is never reused within the cluster
 * @param uuid the topic's identity: random, so a topic that is deleted and created again, here or in any other
 *     cluster, has another
 * @param replicationFactor the smallest number of replicas that any partition has now; partitions can differ after a
 *     reassignment
 * @param settings all that apply, by name, those that were not set as well
 * @param partitions in order
 * @param warnings human-readable warnings, for example about partitions with two replicas, which tolerate no failure
 */
public record TopicDescription(
        String name,
        long id,
        UUID uuid,
        int replicationFactor,
        SortedMap<String, String> settings,
        List<PartitionDescription> partitions,
        List<String> warnings) {
    /** Takes copies. */
    public TopicDescription {
        settings = Collections.unmodifiableSortedMap(new TreeMap<>(settings));
        partitions = List.copyOf(partitions);
        warnings = List.copyOf(warnings);
    }

    /**
     * One partition. What only its leader knows is there if the topic was described, and the leader answered.
     *
     * @param replicas ids of the brokers that keep it; the first is the preferred leader
     * @param leader id of the broker that leads it, if there is one now
     * @param leaderTerm the Raft term of that leader
     * @param logStartOffset the first offset that can be read
     * @param highWatermark the offset after the last committed record
     * @param sizeBytes on the leader's disk
     * @param inSyncReplicas ids of the brokers that have everything that is committed
     */
    public record PartitionDescription(
            int partition,
            List<Integer> replicas,
            OptionalInt leader,
            long leaderTerm,
            OptionalLong logStartOffset,
            OptionalLong highWatermark,
            OptionalLong sizeBytes,
            List<Integer> inSyncReplicas) {
        /** Takes copies. */
        public PartitionDescription {
            replicas = List.copyOf(replicas);
            inSyncReplicas = List.copyOf(inSyncReplicas);
        }
    }
}
