package io.millrace.client.admin;

import io.millrace.protocol.security.Principal;
import java.util.Collections;
import java.util.List;
import java.util.Optional;
import java.util.OptionalInt;
import java.util.OptionalLong;
import java.util.SortedMap;
import java.util.TreeMap;
import java.util.UUID;

/**
 * A topic and its partitions. Immutable.
 *
 * @param name the name of the topic, which is unique among existing topics
 * @param id a compact key that is never reused within the cluster
 * @param uuid the topic's random identity; a topic that is deleted and created again, in this or any other cluster,
 *     gets a different one
 * @param replicationFactor the smallest number of replicas that any partition has now; partitions can differ after a
 *     reassignment
 * @param configs the effective configuration by name, including defaults
 * @param partitions the partitions, ordered by number
 * @param warnings human-readable warnings; for example, about partitions with two replicas, which tolerate no failure
 * @param remoteUrl the directory of a tiered topic in the object store; present only from {@link Admin#describeTopic}
 * @param owner the principal whose storage quota and fair shares the topic counts towards, if there is one
 */
public record TopicDescription(
        String name,
        long id,
        UUID uuid,
        int replicationFactor,
        SortedMap<String, String> configs,
        List<PartitionDescription> partitions,
        List<String> warnings,
        Optional<String> remoteUrl,
        Optional<Principal> owner) {
    /**
     * Creates a description from copies of the given collections.
     *
     * @param name the name of the topic, which is unique among existing topics
     * @param id a compact key that is never reused within the cluster
     * @param uuid the topic's random identity
     * @param replicationFactor the smallest number of replicas that any partition has now
     * @param configs the effective configuration by name, including defaults
     * @param partitions the partitions, ordered by number
     * @param warnings human-readable warnings
     * @param remoteUrl the directory of a tiered topic in the object store
     * @param owner the principal that the topic counts for
     */
    public TopicDescription {
        configs = Collections.unmodifiableSortedMap(new TreeMap<>(configs));
        partitions = List.copyOf(partitions);
        warnings = List.copyOf(warnings);
    }

    /**
     * Creates the description of a topic without an owner.
     *
     * @param name the name of the topic, which is unique among existing topics
     * @param id a compact key that is never reused within the cluster
     * @param uuid the topic's random identity
     * @param replicationFactor the smallest number of replicas that any partition has now
     * @param configs the effective configuration by name, including defaults
     * @param partitions the partitions, ordered by number
     * @param warnings human-readable warnings
     * @param remoteUrl the directory of a tiered topic in the object store
     */
    public TopicDescription(
            String name,
            long id,
            UUID uuid,
            int replicationFactor,
            SortedMap<String, String> configs,
            List<PartitionDescription> partitions,
            List<String> warnings,
            Optional<String> remoteUrl) {
        this(name, id, uuid, replicationFactor, configs, partitions, warnings, remoteUrl, Optional.empty());
    }

    /**
     * One partition of a topic. The offsets, the size and the in-sync replicas come from the leader. They are present
     * only in the result of {@link Admin#describeTopic}, and only if the leader responded. Immutable.
     *
     * @param partition the partition number
     * @param replicas the ids of the brokers that host the partition, with the preferred leader first
     * @param leader the id of the current leader; empty if there is none
     * @param leaderTerm the Raft term of that leader
     * @param logStartOffset the first readable offset
     * @param highWatermark the offset after the last committed record
     * @param sizeBytes the size on the leader's disk, in bytes
     * @param inSyncReplicas the ids of the brokers that keep up with the leader
     * @param remote the part in the object store; empty unless the topic is tiered
     */
    public record PartitionDescription(
            int partition,
            List<Integer> replicas,
            OptionalInt leader,
            long leaderTerm,
            OptionalLong logStartOffset,
            OptionalLong highWatermark,
            OptionalLong sizeBytes,
            List<Integer> inSyncReplicas,
            Optional<RemoteLogDescription> remote) {
        /**
         * Creates a description from copies of the given lists.
         *
         * @param partition the partition number
         * @param replicas the ids of the brokers that host the partition, with the preferred leader first
         * @param leader the id of the current leader
         * @param leaderTerm the Raft term of that leader
         * @param logStartOffset the first readable offset
         * @param highWatermark the offset after the last committed record
         * @param sizeBytes the size on the leader's disk, in bytes
         * @param inSyncReplicas the ids of the brokers that keep up with the leader
         * @param remote the part in the object store; empty unless the topic is tiered
         */
        public PartitionDescription {
            replicas = List.copyOf(replicas);
            inSyncReplicas = List.copyOf(inSyncReplicas);
        }
    }

    /**
     * The part of a partition's log that is in the object store, as its leader reports it. Immutable.
     *
     * @param localStartOffset the first offset that the leader reads from its own disk
     * @param uploadedEndOffset the first offset that has not been uploaded
     * @param sizeBytes the size in the store; recent records can also be on disk
     * @param pendingBytes the estimated size of the records below the last stable offset that have not been uploaded
     * @param uploadLagMillis how long the oldest of those records has waited at the current leader
     * @param uncopiedOffsets in a restored topic, the number of offsets that are not yet copied from its source
     * @param problem why the latest update of the remote log failed; empty if it succeeded
     */
    public record RemoteLogDescription(
            long localStartOffset,
            long uploadedEndOffset,
            long sizeBytes,
            long pendingBytes,
            long uploadLagMillis,
            long uncopiedOffsets,
            Optional<String> problem) {}
}
