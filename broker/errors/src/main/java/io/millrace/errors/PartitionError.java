package io.millrace.errors;

import static io.millrace.errors.ErrorDescription.error;
import static io.millrace.errors.ErrorDescription.name;

import com.google.rpc.Code;
import io.millrace.common.serialization.SerialName;
import io.millrace.protocol.v1.ErrorReason;
import java.util.Optional;
import java.util.OptionalInt;

/** A reason why a partition cannot serve a read or a write. */
public sealed interface PartitionError extends ApiError {
    @SerialName("offset-out-of-range")
    record OffsetOutOfRange(String topic, int partition, long offset, long earliest, long latest)
            implements PartitionError {
        @Override
        public ErrorDescription describe() {
            return error(
                            Code.OUT_OF_RANGE,
                            ErrorReason.OFFSET_OUT_OF_RANGE,
                            "offset " + offset + " is out of range for " + name(topic, partition)
                                    + "; the valid range is " + earliest + " to " + latest)
                    .with("offset", offset)
                    .with("earliest_offset", earliest)
                    .with("latest_offset", latest);
        }
    }

    @SerialName("filter-failed")
    record FilterFailed(String topic, int partition, long offset, String problem) implements PartitionError {
        @Override
        public ErrorDescription describe() {
            return error(
                            Code.FAILED_PRECONDITION,
                            ErrorReason.FILTER_FAILED,
                            "the filter failed on offset " + offset + " of " + name(topic, partition) + ": " + problem
                                    + "; change the filter, or skip the record by continuing at offset " + (offset + 1))
                    .with("topic", topic)
                    .with("partition", partition)
                    .with("offset", offset)
                    .with("problem", problem);
        }
    }

    /**
     * The request did not reach a leader of the partition.
     *
     * @param leaderAddress host:port, present only if the leader is known
     */
    @SerialName("no-leader")
    record NoLeader(String topic, int partition, OptionalInt leader, Optional<String> leaderAddress)
            implements PartitionError {
        @Override
        public ErrorDescription describe() {
            ErrorDescription description = error(
                            Code.UNAVAILABLE,
                            ErrorReason.NO_LEADER,
                            name(topic, partition) + " has no reachable leader")
                    .withPartition(topic, partition);
            if (leader.isPresent()) {
                description = description.with("leader", leader.getAsInt());
            }
            if (leaderAddress.isPresent()) {
                description = description.with("leader_address", leaderAddress.get());
            }
            return description.retry(RetryClass.AFTER_ELECTION);
        }
    }

    /** The free disk space of the partition leader's broker is down to the reserve. */
    @SerialName("disk-full")
    record DiskFull(String topic, int partition) implements PartitionError {
        @Override
        public ErrorDescription describe() {
            return error(
                            Code.RESOURCE_EXHAUSTED,
                            ErrorReason.DISK_FULL,
                            "the disk of the leader of " + name(topic, partition)
                                    + " is full; writes are rejected until space is freed")
                    .withPartition(topic, partition)
                    .retry(RetryClass.AFTER_INTERVENTION);
        }
    }

    /**
     * The partition has too few in-sync replicas.
     *
     * @param inSync the number of replicas, including the leader, that respond and have all committed records
     */
    @SerialName("not-enough-replicas")
    record NotEnoughReplicas(String topic, int partition, int inSync, int required) implements PartitionError {
        @Override
        public ErrorDescription describe() {
            return error(
                            Code.UNAVAILABLE,
                            ErrorReason.NOT_ENOUGH_REPLICAS,
                            name(topic, partition) + " has " + inSync + " in-sync replicas, but writes require "
                                    + required)
                    .withPartition(topic, partition)
                    .with("in_sync", inSync)
                    .with("required", required)
                    .retry(RetryClass.AFTER_ELECTION);
        }
    }

    /** @param localStartOffset the first offset that the replica can read without the store, or 0 if it is unknown */
    @SerialName("remote-storage-unavailable")
    record RemoteStorageUnavailable(String topic, int partition, String problem, long localStartOffset)
            implements PartitionError {
        @Override
        public ErrorDescription describe() {
            return error(
                            Code.UNAVAILABLE,
                            ErrorReason.REMOTE_STORAGE_UNAVAILABLE,
                            "cannot read " + name(topic, partition) + " from the object store: " + problem)
                    .withPartition(topic, partition)
                    .with("problem", problem)
                    .retry(RetryClass.AFTER_INTERVENTION);
        }
    }

    @SerialName("remote-object-damaged")
    record RemoteObjectDamaged(String topic, int partition, String problem) implements PartitionError {
        @Override
        public ErrorDescription describe() {
            return error(
                            Code.DATA_LOSS,
                            ErrorReason.REMOTE_OBJECT_DAMAGED,
                            "cannot read " + name(topic, partition) + ": " + problem)
                    .withPartition(topic, partition)
                    .with("problem", problem);
        }
    }

    @SerialName("replica-failed")
    record ReplicaFailed(String topic, int partition, String problem) implements PartitionError {
        @Override
        public ErrorDescription describe() {
            return error(
                            Code.UNAVAILABLE,
                            ErrorReason.REPLICA_FAILED,
                            "the leader replica of " + name(topic, partition) + " has failed: " + problem)
                    .withPartition(topic, partition)
                    .with("problem", problem)
                    .retry(RetryClass.IF_REPEATABLE);
        }
    }
}
