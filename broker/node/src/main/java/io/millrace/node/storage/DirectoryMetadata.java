package io.millrace.node.storage;

import com.fasterxml.jackson.annotation.JsonInclude;
import com.fasterxml.jackson.annotation.JsonProperty;
import io.millrace.partition.routing.ReplicaId;
import io.millrace.raft.log.segment.LogIdentity;
import java.util.Set;
import java.util.TreeSet;
import java.util.UUID;
import org.jspecify.annotations.Nullable;

/**
 * The contents of {@code broker.json}, which records the owner of a data directory.
 *
 * @param formatVersion the version of the directory layout
 * @param directoryId a random id; a broker that returns with another id has lost its data
 * @param configuredVoters the last accepted value of {@code cluster.metadata-voters}
 * @param cluster null until the broker has bootstrapped or found a cluster
 * @param registeredAt a metadata log index at which the directory was registered and held no replica yet; null until
 *     then
 * @param secured whether a broker with security has ever opened the directory
 * @param featureLevel the highest feature level that the cluster is known to have reached; 0 at first
 */
@JsonInclude(JsonInclude.Include.NON_NULL)
record DirectoryMetadata(
        @JsonProperty(value = "formatVersion", required = true)
        int formatVersion,

        @JsonProperty(value = "brokerId", required = true) int brokerId,

        @JsonProperty(value = "directoryId", required = true)
        String directoryId,

        @JsonProperty(value = "clusterName", required = true)
        String clusterName,

        @JsonProperty(value = "configuredVoters", required = true)
        Set<Integer> configuredVoters,

        @JsonProperty("cluster") @Nullable ClusterRecord cluster,
        @JsonProperty("registeredAt") @Nullable Long registeredAt,

        @JsonProperty("secured") @JsonInclude(JsonInclude.Include.NON_DEFAULT)
        boolean secured,

        @JsonProperty("featureLevel") int featureLevel) {
    static final int FORMAT_VERSION = 6;

    DirectoryMetadata {
        configuredVoters = new TreeSet<>(configuredVoters);
    }

    static DirectoryMetadata initial(int brokerId, String clusterName, Set<Integer> configuredVoters) {
        return new DirectoryMetadata(
                FORMAT_VERSION,
                brokerId,
                UUID.randomUUID().toString(),
                clusterName,
                configuredVoters,
                null,
                null,
                false,
                0);
    }

    DirectoryMetadata withConfiguredVoters(Set<Integer> voters) {
        return new DirectoryMetadata(
                formatVersion,
                brokerId,
                directoryId,
                clusterName,
                voters,
                cluster,
                registeredAt,
                secured,
                featureLevel);
    }

    DirectoryMetadata withCluster(ClusterRecord record) {
        return new DirectoryMetadata(
                formatVersion,
                brokerId,
                directoryId,
                clusterName,
                configuredVoters,
                record,
                registeredAt,
                secured,
                featureLevel);
    }

    DirectoryMetadata registered(long index) {
        return new DirectoryMetadata(
                formatVersion,
                brokerId,
                directoryId,
                clusterName,
                configuredVoters,
                cluster,
                index,
                secured,
                featureLevel);
    }

    /** Returns the metadata of a directory that has a new id, and must register again. */
    DirectoryMetadata renewed() {
        return new DirectoryMetadata(
                formatVersion,
                brokerId,
                UUID.randomUUID().toString(),
                clusterName,
                configuredVoters,
                cluster,
                null,
                secured,
                featureLevel);
    }

    /** Returns the identity that the log in a subdirectory of {@code replicas} must name, if that is known. */
    LogIdentity logIdentityOf(String group) {
        try {
            return cluster == null
                    ? LogIdentity.NONE
                    : LogIdentity.of(cluster.identity().originalId(), ReplicaId.parse(group + "@" + brokerId));
        } catch (IllegalArgumentException notAReplica) {
            return LogIdentity.NONE;
        }
    }

    DirectoryMetadata asSecured() {
        return new DirectoryMetadata(
                formatVersion,
                brokerId,
                directoryId,
                clusterName,
                configuredVoters,
                cluster,
                registeredAt,
                true,
                featureLevel);
    }

    DirectoryMetadata withFeatureLevel(int level) {
        return new DirectoryMetadata(
                formatVersion,
                brokerId,
                directoryId,
                clusterName,
                configuredVoters,
                cluster,
                registeredAt,
                secured,
                level);
    }
}
