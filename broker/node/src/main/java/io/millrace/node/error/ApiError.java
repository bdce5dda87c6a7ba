package io.millrace.node.error;

import static io.millrace.common.net.ClientText.escape;

import com.google.rpc.Code;
import io.millrace.common.net.ClientText;
import io.millrace.common.serialization.SerialName;
import io.millrace.partition.replica.api.TransferFailure;
import io.millrace.protocol.ClusterIdHeader;
import io.millrace.protocol.TopicName;
import io.millrace.protocol.record.Compression;
import io.millrace.protocol.record.CompressionTypes;
import io.millrace.protocol.v1.Error;
import io.millrace.protocol.v1.ErrorReason;
import io.millrace.protocol.v1.Rejection;
import io.millrace.protocol.v1.Rejections;
import java.util.Collections;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.Optional;
import java.util.OptionalInt;
import java.util.SortedMap;
import java.util.TreeMap;

/**
 * An error of the public API. Each case has the data that a caller needs to react, and defines its own status code,
 * reason, message and retry class, following the contract in {@code errors.proto}.
 *
 * <p>Brokers send an error to each other under its {@link SerialName}, with its components by name.
 */
public sealed interface ApiError {

    /** Builds what the client receives. */
    ErrorDescription describe();

    /** Errors that one request can have for thousands of partitions override this, so that no text is built. */
    default ErrorReason reason() {
        return describe().reason();
    }

    /** Returns whether the same session may succeed later. */
    default boolean temporary() {
        return describe().retryClass().temporary();
    }

    /** Returns the form that is embedded in a response. */
    default Error toProto() {
        ErrorDescription description = describe();
        return Error.newBuilder()
                .setStatusCode(description.code().getNumber())
                .setReason(description.reason())
                .setMessage(description.message())
                .putAllMetadata(description.data())
                .setRetryDelayMillis((int) description.retryDelay().toMillis())
                .build();
    }

    default ApiException asException() {
        return new ApiException(this);
    }

    /**
     * The topic does not exist.
     *
     * @param topic the requested name, truncated to the maximum length of a topic name
     */
    @SerialName("unknown-topic")
    record UnknownTopic(String topic) implements ApiError {
        public UnknownTopic {
            topic = topic.substring(0, Math.min(topic.length(), TopicName.LENGTH_MAX));
        }

        @Override
        public ErrorDescription describe() {
            return error(Code.NOT_FOUND, ErrorReason.UNKNOWN_TOPIC, "there is no topic " + quote(topic))
                    .with("topic", escape(topic));
        }

        @Override
        public ErrorReason reason() {
            return ErrorReason.UNKNOWN_TOPIC;
        }
    }

    @SerialName("unknown-partition")
    record UnknownPartition(String topic, int partition, int partitions) implements ApiError {
        @Override
        public ErrorDescription describe() {
            return error(
                            Code.NOT_FOUND,
                            ErrorReason.UNKNOWN_PARTITION,
                            "topic " + quote(topic) + " has partitions 0 to " + (partitions - 1) + ", not " + partition)
                    .withPartition(topic, partition)
                    .with("partitions", partitions);
        }
    }

    @SerialName("unknown-broker")
    record UnknownBroker(int broker) implements ApiError {
        @Override
        public ErrorDescription describe() {
            return error(Code.NOT_FOUND, ErrorReason.UNKNOWN_BROKER, "there is no broker " + broker)
                    .with("broker", broker);
        }
    }

    /**
     * The leadership transfer failed.
     *
     * @param cause one of the causes that concern the transfer target
     */
    @SerialName("leader-not-transferred")
    record LeaderNotTransferred(String topic, int partition, int broker, TransferFailure cause) implements ApiError {
        public boolean alreadyLeader() {
            return cause == TransferFailure.ALREADY_LEADER;
        }

        @Override
        public ErrorDescription describe() {
            return error(
                            Code.FAILED_PRECONDITION,
                            ErrorReason.LEADER_NOT_TRANSFERRED,
                            "leadership of " + name(topic, partition) + " was not transferred to broker " + broker
                                    + ": " + cause.text())
                    .withPartition(topic, partition)
                    .with("broker", broker)
                    .with("problem", cause.name());
        }
    }

    @SerialName("offset-out-of-range")
    record OffsetOutOfRange(String topic, int partition, long offset, long earliest, long latest) implements ApiError {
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

    @SerialName("message-too-large")
    record MessageTooLarge(String what, long sizeBytes, long limitBytes) implements ApiError {
        @Override
        public ErrorDescription describe() {
            return error(
                            Code.INVALID_ARGUMENT,
                            ErrorReason.MESSAGE_TOO_LARGE,
                            what + " is too large: " + sizeBytes + " bytes; the limit is " + limitBytes)
                    .with("size_bytes", sizeBytes)
                    .with("limit_bytes", limitBytes);
        }
    }

    @SerialName("empty-batch")
    record EmptyBatch() implements ApiError {
        @Override
        public ErrorDescription describe() {
            return error(Code.INVALID_ARGUMENT, ErrorReason.EMPTY_BATCH, "the request has no records");
        }
    }

    @SerialName("corrupt-batch")
    record CorruptBatch(String problem, int position) implements ApiError {
        @Override
        public ErrorDescription describe() {
            return error(Code.INVALID_ARGUMENT, ErrorReason.CORRUPT_BATCH, problem)
                    .with("problem", problem)
                    .with("position", position);
        }
    }

    /**
     * The topic does not allow the batch's compression type.
     *
     * @param allowed the types that the topic allows
     */
    @SerialName("compression-not-allowed")
    record CompressionNotAllowed(Compression compression, CompressionTypes allowed) implements ApiError {
        @Override
        public ErrorDescription describe() {
            String type = CompressionTypes.nameOf(compression);
            return error(
                            Code.INVALID_ARGUMENT,
                            ErrorReason.COMPRESSION_NOT_ALLOWED,
                            "compression type " + type + " is not allowed; the topic's compression.types is " + allowed)
                    .with("compression", type)
                    .with("allowed", allowed.toString());
        }
    }

    @SerialName("invalid-request")
    record InvalidRequest(String field, String problem) implements ApiError {
        @Override
        public ErrorDescription describe() {
            return error(Code.INVALID_ARGUMENT, ErrorReason.INVALID_REQUEST, field + ": " + problem)
                    .with("field", field);
        }
    }

    /**
     * The rejection of an encoded batch because of one of its records.
     *
     * @param index the record's position in the batch, starting at 0
     * @param later further invalid records of the batch; it may be incomplete
     */
    @SerialName("invalid-record")
    record InvalidRecord(int index, ApiError cause, List<InvalidRecord> later) implements ApiError {
        public InvalidRecord(int index, ApiError cause) {
            this(index, cause, List.of());
        }

        @Override
        public ErrorDescription describe() {
            return cause.describe().with("record_index", index);
        }
    }

    /**
     * An atomic request contains invalid messages. It is reported with the error of the first one.
     *
     * @param errors the errors by message index; never empty
     */
    @SerialName("messages-rejected")
    record MessagesRejected(SortedMap<Integer, ApiError> errors) implements ApiError {
        /** Most clients limit trailers to 8 KiB, and base64 adds a third. */
        private static final int LISTED_MAX = 10;

        public MessagesRejected {
            errors = Collections.unmodifiableSortedMap(new TreeMap<>(errors));
        }

        public ApiError first() {
            return Objects.requireNonNull(errors.get(errors.firstKey()));
        }

        @Override
        public ErrorDescription describe() {
            return first().describe();
        }

        @Override
        public Error toProto() {
            return ApiError.super.toProto().toBuilder()
                    .setRejections(rejections())
                    .build();
        }

        /** Lists the first few invalid messages. */
        public Rejections rejections() {
            Rejections.Builder rejections = Rejections.newBuilder().setCount(errors.size());
            errors.entrySet().stream()
                    .limit(LISTED_MAX)
                    .forEach(entry -> rejections.addFirst(Rejection.newBuilder()
                            .setIndex(entry.getKey())
                            .setError(entry.getValue().toProto())));
            return rejections.build();
        }
    }

    @SerialName("invalid-topic-name")
    record InvalidTopicName(String topic, String problem) implements ApiError {
        @Override
        public ErrorDescription describe() {
            return error(Code.INVALID_ARGUMENT, ErrorReason.INVALID_TOPIC_NAME, problem)
                    .with("topic", escape(topic));
        }
    }

    @SerialName("invalid-partitions")
    record InvalidPartitions(int partitions, int limit) implements ApiError {
        @Override
        public ErrorDescription describe() {
            return error(
                            Code.INVALID_ARGUMENT,
                            ErrorReason.INVALID_PARTITIONS,
                            "a topic must have 1 to " + limit + " partitions, not " + partitions)
                    .with("partitions", partitions)
                    .with("limit", limit);
        }
    }

    /** The replication factor is not positive. */
    @SerialName("invalid-replication-factor")
    record InvalidReplicationFactor(int replicationFactor, int brokers) implements ApiError {
        @Override
        public ErrorDescription describe() {
            return error(
                            Code.INVALID_ARGUMENT,
                            ErrorReason.INVALID_REPLICATION_FACTOR,
                            "replication factor " + replicationFactor + " is invalid; it must be at least 1")
                    .with("replication_factor", replicationFactor)
                    .with("brokers", brokers);
        }
    }

    /** The replication factor exceeds the current number of brokers. */
    @SerialName("too-few-brokers")
    record TooFewBrokers(int replicationFactor, int brokers) implements ApiError {
        @Override
        public ErrorDescription describe() {
            return error(
                            Code.FAILED_PRECONDITION,
                            ErrorReason.INVALID_REPLICATION_FACTOR,
                            "replication factor " + replicationFactor + " exceeds the number of brokers, " + brokers)
                    .with("replication_factor", replicationFactor)
                    .with("brokers", brokers);
        }
    }

    @SerialName("topic-already-exists")
    record TopicAlreadyExists(String topic) implements ApiError {
        @Override
        public ErrorDescription describe() {
            return error(
                            Code.ALREADY_EXISTS,
                            ErrorReason.TOPIC_ALREADY_EXISTS,
                            "topic " + quote(topic) + " already exists")
                    .with("topic", escape(topic));
        }
    }

    @SerialName("reassignment-refused")
    record ReassignmentRefused(String problem) implements ApiError {
        @Override
        public ErrorDescription describe() {
            return error(Code.FAILED_PRECONDITION, ErrorReason.REASSIGNMENT_REFUSED, problem)
                    .with("problem", problem);
        }
    }

    /** The topic's settings do not allow the operation. */
    @SerialName("policy-violation")
    record PolicyViolation(String problem) implements ApiError {
        @Override
        public ErrorDescription describe() {
            return error(Code.FAILED_PRECONDITION, ErrorReason.POLICY_VIOLATION, problem)
                    .with("problem", problem);
        }
    }

    @SerialName("voter-change-refused")
    record VoterChangeRefused(String problem) implements ApiError {
        @Override
        public ErrorDescription describe() {
            return error(Code.FAILED_PRECONDITION, ErrorReason.VOTER_CHANGE_REFUSED, problem)
                    .with("problem", problem);
        }
    }

    /**
     * The request was sent to the wrong cluster.
     *
     * @param expected the cluster that the request was meant for
     * @param actual this broker's cluster
     */
    @SerialName("inconsistent-cluster-id")
    record InconsistentClusterId(String expected, String actual) implements ApiError {
        @Override
        public ErrorDescription describe() {
            return error(
                            Code.FAILED_PRECONDITION,
                            ErrorReason.INCONSISTENT_CLUSTER_ID,
                            ClusterIdHeader.mismatch(expected, actual))
                    .with("expected_cluster_id", expected)
                    .with("cluster_id", actual);
        }
    }

    @SerialName("unknown-producer")
    record UnknownProducer(String topic, int partition, long producerId) implements ApiError {
        @Override
        public ErrorDescription describe() {
            return error(
                            Code.FAILED_PRECONDITION,
                            ErrorReason.UNKNOWN_PRODUCER,
                            "producer " + producerId + " is unknown to " + name(topic, partition)
                                    + "; its first batch must have sequence 0")
                    .withPartition(topic, partition)
                    .with("producer_id", producerId);
        }
    }

    @SerialName("producer-fenced")
    record ProducerFenced(String topic, int partition, long producerId, int epoch, int currentEpoch)
            implements ApiError {
        @Override
        public ErrorDescription describe() {
            return error(
                            Code.FAILED_PRECONDITION,
                            ErrorReason.PRODUCER_FENCED,
                            "producer " + producerId + " is fenced in " + name(topic, partition)
                                    + ": the batch has epoch " + epoch + ", but the current epoch is " + currentEpoch)
                    .withPartition(topic, partition)
                    .with("producer_id", producerId)
                    .with("epoch", epoch)
                    .with("current_epoch", currentEpoch);
        }
    }

    @SerialName("out-of-order-sequence")
    record OutOfOrderSequence(String topic, int partition, long producerId, int sequence, int expectedSequence)
            implements ApiError {
        @Override
        public ErrorDescription describe() {
            return error(
                            Code.FAILED_PRECONDITION,
                            ErrorReason.OUT_OF_ORDER_SEQUENCE,
                            "the next batch of producer " + producerId + " in " + name(topic, partition)
                                    + " must have sequence " + expectedSequence + ", not " + sequence)
                    .withPartition(topic, partition)
                    .with("producer_id", producerId)
                    .with("sequence", sequence)
                    .with("expected_sequence", expectedSequence);
        }
    }

    @SerialName("duplicate-too-old")
    record DuplicateTooOld(String topic, int partition, long producerId, int sequence) implements ApiError {
        @Override
        public ErrorDescription describe() {
            return error(
                            Code.ALREADY_EXISTS,
                            ErrorReason.DUPLICATE_TOO_OLD,
                            "producer " + producerId + " has already written sequence " + sequence + " to "
                                    + name(topic, partition) + ", and its offset is no longer known")
                    .withPartition(topic, partition)
                    .with("producer_id", producerId)
                    .with("sequence", sequence);
        }
    }

    /**
     * The request did not reach a leader of the partition.
     *
     * @param leaderAddress host:port, present only if the leader is known
     */
    @SerialName("no-leader")
    record NoLeader(String topic, int partition, OptionalInt leader, Optional<String> leaderAddress)
            implements ApiError {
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

    /**
     * The operation may or may not have taken effect.
     *
     * @param partition empty for a change to the topic itself
     */
    @SerialName("outcome-unknown")
    record OutcomeUnknown(String topic, OptionalInt partition, String problem) implements ApiError {
        @Override
        public ErrorDescription describe() {
            ErrorDescription description = error(
                            Code.UNAVAILABLE, ErrorReason.OUTCOME_UNKNOWN, "the outcome is unknown: " + problem)
                    .with("topic", escape(topic))
                    .retry(RetryClass.IF_REPEATABLE);
            return partition.isPresent() ? description.with("partition", partition.getAsInt()) : description;
        }
    }

    /**
     * A resource limit has been reached.
     *
     * @param limit a human-readable name of the exhausted resource
     */
    @SerialName("overloaded")
    record Overloaded(String limit, long limitBytes) implements ApiError {
        @Override
        public ErrorDescription describe() {
            return error(Code.RESOURCE_EXHAUSTED, ErrorReason.OVERLOADED, limit)
                    .with("limit_bytes", limitBytes)
                    .retry(RetryClass.AFTER_OVERLOAD);
        }
    }

    @SerialName("controller-unavailable")
    record ControllerUnavailable(String problem) implements ApiError {
        @Override
        public ErrorDescription describe() {
            return error(Code.UNAVAILABLE, ErrorReason.CONTROLLER_UNAVAILABLE, problem)
                    .retry(RetryClass.AFTER_ELECTION);
        }
    }

    @SerialName("broker-not-ready")
    record BrokerNotReady(List<String> missing) implements ApiError {
        public static final BrokerNotReady STOPPING = new BrokerNotReady(List.of("it is shutting down"));

        public BrokerNotReady {
            missing = List.copyOf(missing);
        }

        @Override
        public ErrorDescription describe() {
            return error(
                            Code.UNAVAILABLE,
                            ErrorReason.BROKER_NOT_READY,
                            "this broker is not ready: " + String.join(", ", missing))
                    .retry(RetryClass.AFTER_STARTUP);
        }
    }

    /** The free disk space of the partition leader's broker is down to the reserve. */
    @SerialName("disk-full")
    record DiskFull(String topic, int partition) implements ApiError {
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
    record NotEnoughReplicas(String topic, int partition, int inSync, int required) implements ApiError {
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

    @SerialName("remote-storage-unavailable")
    record RemoteStorageUnavailable(String topic, int partition, String problem) implements ApiError {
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
    record RemoteObjectDamaged(String topic, int partition, String problem) implements ApiError {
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
    record ReplicaFailed(String topic, int partition, String problem) implements ApiError {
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

    @SerialName("request-timed-out")
    record RequestTimedOut() implements ApiError {
        @Override
        public ErrorDescription describe() {
            return error(
                            Code.DEADLINE_EXCEEDED,
                            ErrorReason.REQUEST_TIMED_OUT,
                            "the request timed out before it was sent to the partition's leader")
                    .retry(RetryClass.AFTER_OVERLOAD);
        }
    }

    /** The client of a {@code Consume} stream has neither committed nor read for its processing timeout. */
    @SerialName("consumer-stalled")
    record ConsumerStalled(int timeoutMillis) implements ApiError {
        @Override
        public ErrorDescription describe() {
            return error(
                            Code.DEADLINE_EXCEEDED,
                            ErrorReason.REQUEST_TIMED_OUT,
                            "the consumer was removed from its group because it did not commit its records or read the"
                                    + " stream for " + timeoutMillis + " ms; commit more often, or increase"
                                    + " processing_timeout_millis")
                    .retry(RetryClass.AFTER_OVERLOAD);
        }
    }

    @SerialName("unknown-group")
    record UnknownGroup(String group) implements ApiError {
        @Override
        public ErrorDescription describe() {
            return error(Code.NOT_FOUND, ErrorReason.UNKNOWN_GROUP, "there is no group " + quote(group))
                    .with("group", escape(group));
        }
    }

    /** A settlement for a message that the member of a share group does not hold. */
    @SerialName("lease-expired")
    record LeaseExpired(String group) implements ApiError {
        @Override
        public ErrorDescription describe() {
            return error(
                            Code.FAILED_PRECONDITION,
                            ErrorReason.LEASE_EXPIRED,
                            "the message's lease has ended or belongs to another consumer; renew leases in time, or"
                                    + " raise the group's lease.ms")
                    .with("group", escape(group));
        }
    }

    @SerialName("unknown-member")
    record UnknownMember(String group, String memberId) implements ApiError {
        @Override
        public ErrorDescription describe() {
            return error(
                            Code.NOT_FOUND,
                            ErrorReason.UNKNOWN_MEMBER,
                            "group " + quote(group) + " has no member " + quote(memberId)
                                    + "; its session may have expired")
                    .with("group", escape(group))
                    .with("member_id", escape(memberId));
        }
    }

    @SerialName("fenced-member-epoch")
    record FencedMemberEpoch(String group, String memberId, long memberEpoch, long currentEpoch) implements ApiError {
        @Override
        public ErrorDescription describe() {
            return error(
                            Code.FAILED_PRECONDITION,
                            ErrorReason.FENCED_MEMBER_EPOCH,
                            "member " + quote(memberId) + " of group " + quote(group) + " is in epoch " + currentEpoch
                                    + ", not " + memberEpoch)
                    .with("group", escape(group))
                    .with("member_id", escape(memberId))
                    .with("member_epoch", memberEpoch)
                    .with("current_epoch", currentEpoch);
        }
    }

    /**
     * Another member uses the instance id.
     *
     * @param memberId the member that holds the instance id
     */
    @SerialName("instance-id-in-use")
    record InstanceIdInUse(String group, String instanceId, String memberId) implements ApiError {
        @Override
        public ErrorDescription describe() {
            return error(
                            Code.ALREADY_EXISTS,
                            ErrorReason.INSTANCE_ID_IN_USE,
                            "instance id " + quote(instanceId) + " of group " + quote(group) + " is in use by member "
                                    + quote(memberId) + "; wait until that member leaves or its session expires")
                    .with("group", escape(group))
                    .with("instance_id", escape(instanceId))
                    .with("member_id", escape(memberId));
        }
    }

    @SerialName("group-not-empty")
    record GroupNotEmpty(String group, int members) implements ApiError {
        @Override
        public ErrorDescription describe() {
            return error(
                            Code.FAILED_PRECONDITION,
                            ErrorReason.GROUP_NOT_EMPTY,
                            "group " + quote(group) + " has members (" + members
                                    + "); this operation requires an empty group")
                    .with("group", escape(group))
                    .with("members", members);
        }
    }

    @SerialName("partition-not-owned")
    record PartitionNotOwned(String group, String memberId, String topic, int partition) implements ApiError {
        @Override
        public ErrorDescription describe() {
            return error(
                            Code.FAILED_PRECONDITION,
                            ErrorReason.PARTITION_NOT_OWNED,
                            "member " + quote(memberId) + " of group " + quote(group) + " does not own "
                                    + name(topic, partition) + " in the given epoch")
                    .with("group", escape(group))
                    .with("member_id", escape(memberId))
                    .withPartition(topic, partition);
        }
    }

    /**
     * The offset is beyond the end of the log.
     *
     * @param latest the offset that the next record will get
     */
    @SerialName("offset-beyond-log-end")
    record OffsetBeyondLogEnd(String topic, int partition, long offset, long latest) implements ApiError {
        @Override
        public ErrorDescription describe() {
            return error(
                            Code.OUT_OF_RANGE,
                            ErrorReason.OFFSET_BEYOND_LOG_END,
                            "cannot commit offset " + offset + " for " + name(topic, partition)
                                    + ": the log ends at offset " + latest)
                    .withPartition(topic, partition)
                    .with("offset", offset)
                    .with("latest_offset", latest);
        }
    }

    @SerialName("coordinator-unavailable")
    record CoordinatorUnavailable(String problem) implements ApiError {
        @Override
        public ErrorDescription describe() {
            return error(Code.UNAVAILABLE, ErrorReason.COORDINATOR_UNAVAILABLE, problem)
                    .with("problem", problem)
                    .retry(RetryClass.AFTER_ELECTION);
        }
    }

    @SerialName("group-full")
    record GroupFull(String group, int limit) implements ApiError {
        @Override
        public ErrorDescription describe() {
            return error(
                            Code.RESOURCE_EXHAUSTED,
                            ErrorReason.GROUP_FULL,
                            "group " + quote(group) + " has reached the limit of " + limit + " members")
                    .with("group", escape(group))
                    .with("limit", limit);
        }
    }

    /**
     * The coordinator cannot hold another group.
     *
     * @param limit the maximum number of groups per coordinator
     */
    @SerialName("too-many-groups")
    record TooManyGroups(String group, int limit) implements ApiError {
        @Override
        public ErrorDescription describe() {
            return error(
                            Code.RESOURCE_EXHAUSTED,
                            ErrorReason.TOO_MANY_GROUPS,
                            "cannot create group " + quote(group) + ": its coordinator has reached the limit of "
                                    + limit + " groups")
                    .with("group", escape(group))
                    .with("limit", limit);
        }
    }

    /**
     * The principal has used up its fair share of a capacity.
     *
     * @param needed what the principal would hold after the request
     * @param cause the error for the exhausted total, which determines the reason
     */
    @SerialName("fair-share-exceeded")
    record FairShareExceeded(String capacity, String principal, long needed, long share, ApiError cause)
            implements ApiError {
        @Override
        public ErrorDescription describe() {
            return cause.describe()
                    .withMessage(
                            escape(principal) + " has used up its fair share of " + capacity + ": it needs " + needed
                                    + ", and may hold " + share + ", which is half of what other principals leave free."
                                    + " Delete or release what it no longer needs")
                    .with("capacity", capacity);
        }
    }

    /**
     * The caller may not perform the operation.
     *
     * @param resource the resource's name; empty for the cluster, and if the caller may not learn the name
     */
    @SerialName("not-authorized")
    record NotAuthorized(String operation, String resourceType, String resource) implements ApiError {
        private static final int NAME_LENGTH_MAX = 256;

        /** Shortens the name, because a request can repeat the error for each of a topic's partitions. */
        public NotAuthorized {
            if (resource.length() > NAME_LENGTH_MAX) {
                resource = resource.substring(0, NAME_LENGTH_MAX - 3) + "...";
            }
        }

        @Override
        public ErrorDescription describe() {
            String name = resource.isEmpty() ? "" : " " + quote(resource);
            return error(
                            Code.PERMISSION_DENIED,
                            ErrorReason.NOT_AUTHORIZED,
                            "operation " + operation + " is not authorized on resource " + resourceType + name)
                    .with("operation", operation)
                    .with("resource_type", resourceType)
                    .with("resource", escape(resource));
        }

        @Override
        public ErrorReason reason() {
            return ErrorReason.NOT_AUTHORIZED;
        }
    }

    /**
     * The credentials are missing or invalid.
     *
     * @param problem must not contain a secret or reveal whether a user exists
     */
    @SerialName("not-authenticated")
    record NotAuthenticated(String problem) implements ApiError {
        @Override
        public ErrorDescription describe() {
            return error(Code.UNAUTHENTICATED, ErrorReason.NOT_AUTHENTICATED, "authentication failed: " + problem);
        }
    }

    /** The credentials of an open stream or connection are no longer valid. */
    @SerialName("session-expired")
    record SessionExpired(String problem) implements ApiError {
        @Override
        public ErrorDescription describe() {
            return error(
                            Code.UNAUTHENTICATED,
                            ErrorReason.SESSION_EXPIRED,
                            "the session has expired: " + problem + "; reconnect with current credentials")
                    .retry(RetryClass.WITH_NEW_SESSION);
        }
    }

    /** The broker cannot check credentials now. */
    @SerialName("authentication-unavailable")
    record AuthenticationUnavailable(String problem) implements ApiError {
        @Override
        public ErrorDescription describe() {
            return error(
                            Code.UNAVAILABLE,
                            ErrorReason.AUTHENTICATION_UNAVAILABLE,
                            "the broker cannot check credentials now: " + problem)
                    .with("problem", problem)
                    .retry(RetryClass.AFTER_STARTUP);
        }
    }

    @SerialName("security-disabled")
    record SecurityDisabled() implements ApiError {
        @Override
        public ErrorDescription describe() {
            return error(
                    Code.FAILED_PRECONDITION,
                    ErrorReason.SECURITY_DISABLED,
                    "users and ACLs are unavailable because security is disabled; set millrace.security.enabled");
        }
    }

    /**
     * The principal has reached a quota.
     *
     * @param quota the name of the limit, as in {@code QuotaListing}
     */
    @SerialName("quota-exceeded")
    record QuotaExceeded(String quota, long limit, long retryMillis) implements ApiError {
        @Override
        public ErrorDescription describe() {
            return error(
                            Code.RESOURCE_EXHAUSTED,
                            ErrorReason.QUOTA_EXCEEDED,
                            "the quota " + quota + " is exceeded; the limit is " + limit + " on each broker")
                    .with("quota", quota)
                    .with("limit", limit)
                    .retry(retryMillis == 0 ? RetryClass.NEVER : RetryClass.afterMillis(retryMillis));
        }
    }

    @SerialName("unknown-scheduled-message")
    record UnknownScheduledMessage(String id) implements ApiError {
        @Override
        public ErrorDescription describe() {
            return error(
                            Code.NOT_FOUND,
                            ErrorReason.UNKNOWN_SCHEDULED_MESSAGE,
                            "scheduled message " + quote(id) + " does not exist, or finished too long ago")
                    .with("id", escape(id));
        }
    }

    @SerialName("too-many-scheduled-messages")
    record TooManyScheduledMessages(long limit) implements ApiError {
        @Override
        public ErrorDescription describe() {
            return error(
                            Code.RESOURCE_EXHAUSTED,
                            ErrorReason.TOO_MANY_SCHEDULED_MESSAGES,
                            "too many pending messages; millrace.scheduler.max-pending is " + limit
                                    + "; cancel messages, or wait for their delivery")
                    .with("limit", limit);
        }
    }

    @SerialName("unknown-route")
    record UnknownRoute(String route) implements ApiError {
        @Override
        public ErrorDescription describe() {
            String message = "route " + quote(route) + " does not exist";
            return error(Code.NOT_FOUND, ErrorReason.UNKNOWN_ROUTE, message).with("route", route);
        }
    }

    @SerialName("route-already-exists")
    record RouteAlreadyExists(String route) implements ApiError {
        @Override
        public ErrorDescription describe() {
            String message = "route " + quote(route) + " exists with other topics or another filter; delete it first";
            return error(Code.ALREADY_EXISTS, ErrorReason.ROUTE_ALREADY_EXISTS, message)
                    .with("route", route);
        }
    }

    /** @param code see {@link SchemaErrorCode} */
    @SerialName("schema-error")
    record SchemaError(int code, String problem) implements ApiError {
        private static final int PROBLEM_LENGTH_MAX = 1_500;

        @Override
        public ErrorDescription describe() {
            Code status =
                    switch (code) {
                        case 409, 42205, 42206 -> Code.FAILED_PRECONDITION;
                        case 50001 -> Code.DATA_LOSS;
                        default -> code / 100 == 404 ? Code.NOT_FOUND : Code.INVALID_ARGUMENT;
                    };
            return error(status, ErrorReason.SCHEMA_ERROR, ClientText.escape(problem, PROBLEM_LENGTH_MAX))
                    .with("code", code);
        }
    }

    @SerialName("unknown-user")
    record UnknownUser(String user) implements ApiError {
        @Override
        public ErrorDescription describe() {
            return error(Code.NOT_FOUND, ErrorReason.UNKNOWN_USER, "there is no user " + quote(user))
                    .with("user", escape(user));
        }
    }

    @SerialName("user-already-exists")
    record UserAlreadyExists(String user) implements ApiError {
        @Override
        public ErrorDescription describe() {
            return error(
                            Code.ALREADY_EXISTS,
                            ErrorReason.USER_ALREADY_EXISTS,
                            "user " + quote(user) + " already exists")
                    .with("user", escape(user));
        }
    }

    @SerialName("last-super-user")
    record LastSuperUser(String user) implements ApiError {
        @Override
        public ErrorDescription describe() {
            return error(
                            Code.FAILED_PRECONDITION,
                            ErrorReason.LAST_SUPER_USER,
                            "user " + quote(user) + " is the last super user; make another user a super user first")
                    .with("user", escape(user));
        }
    }

    /** The caller may change users, but not a super user. */
    @SerialName("super-user-required")
    record SuperUserRequired() implements ApiError {
        @Override
        public ErrorDescription describe() {
            return error(
                            Code.PERMISSION_DENIED,
                            ErrorReason.NOT_AUTHORIZED,
                            "only a super user may create, alter or delete a super user")
                    .with("operation", "ALTER")
                    .with("resource_type", "CLUSTER")
                    .with("resource", "");
        }
    }

    /** Another producer has taken over the transactional id. The request was not applied. */
    @SerialName("transaction-fenced")
    record TransactionFenced(String transactionalId) implements ApiError {
        @Override
        public ErrorDescription describe() {
            return transactionError(
                    transactionalId,
                    Code.FAILED_PRECONDITION,
                    ErrorReason.PRODUCER_FENCED,
                    "the producer epoch is no longer current; another producer has taken over the id, or the request"
                            + " belongs to an earlier transaction");
        }
    }

    /** The transaction is known to be aborted. */
    @SerialName("transaction-aborted")
    record TransactionAborted(String transactionalId, Cause cause) implements ApiError {
        public enum Cause {
            CLIENT,
            TIMEOUT,
            OPERATOR
        }

        @Override
        public ErrorDescription describe() {
            String origin =
                    switch (cause) {
                        case CLIENT -> "its producer";
                        case TIMEOUT -> "its timeout; commit sooner, or increase the timeout";
                        case OPERATOR -> "an operator";
                    };
            return transactionError(
                            transactionalId,
                            Code.ABORTED,
                            ErrorReason.TRANSACTION_ABORTED,
                            "the transaction was aborted by " + origin)
                    .with("cause", cause.name());
        }
    }

    @SerialName("invalid-transaction-state")
    record InvalidTransactionState(String transactionalId, String problem) implements ApiError {
        @Override
        public ErrorDescription describe() {
            return transactionError(
                            transactionalId, Code.FAILED_PRECONDITION, ErrorReason.INVALID_TRANSACTION_STATE, problem)
                    .with("problem", problem);
        }
    }

    @SerialName("unknown-transactional-id")
    record UnknownTransactionalId(String transactionalId) implements ApiError {
        @Override
        public ErrorDescription describe() {
            return transactionError(
                    transactionalId,
                    Code.NOT_FOUND,
                    ErrorReason.UNKNOWN_TRANSACTIONAL_ID,
                    "the id was never used or has expired");
        }
    }

    /** The previous transaction of the transactional id is still being completed. */
    @SerialName("concurrent-transactions")
    record ConcurrentTransactions(String transactionalId) implements ApiError {
        @Override
        public ErrorDescription describe() {
            return transactionError(
                            transactionalId,
                            Code.UNAVAILABLE,
                            ErrorReason.CONCURRENT_TRANSACTIONS,
                            "the previous transaction is still being completed; retry the request")
                    .retry(RetryClass.AFTER_TRANSACTION);
        }
    }

    /** @param limitName what is limited, such as "partitions in a transaction" */
    @SerialName("transaction-limit-reached")
    record TransactionLimitReached(String limitName, long limit) implements ApiError {
        @Override
        public ErrorDescription describe() {
            return error(
                            Code.RESOURCE_EXHAUSTED,
                            ErrorReason.TRANSACTION_LIMIT_REACHED,
                            "too many " + limitName + "; the limit is " + limit)
                    .with("limit_name", limitName)
                    .with("limit", limit);
        }
    }

    /** An open transaction has an offset for a requested partition. */
    @SerialName("unstable-offsets")
    record UnstableOffsets(String group) implements ApiError {
        @Override
        public ErrorDescription describe() {
            return error(
                            Code.UNAVAILABLE,
                            ErrorReason.UNSTABLE_OFFSETS,
                            "an open transaction has offsets for group " + quote(group) + "; retry when it has ended")
                    .with("group", escape(group))
                    .retry(RetryClass.AFTER_TRANSACTION);
        }
    }

    @SerialName("internal-server-error")
    record InternalServerError(String incident) implements ApiError {
        @Override
        public ErrorDescription describe() {
            return error(
                            Code.INTERNAL,
                            ErrorReason.INTERNAL_ERROR,
                            "internal broker error; search the broker's log for incident " + incident)
                    .with("incident", incident);
        }
    }

    private static ErrorDescription error(Code code, ErrorReason reason, String message) {
        return new ErrorDescription(code, reason, "", Map.of(), RetryClass.NEVER).withMessage(message);
    }

    /** @param id empty if a partition has rejected a batch, which does not contain the id */
    private static ErrorDescription transactionError(String id, Code code, ErrorReason reason, String problem) {
        String message = id.isEmpty() ? problem : "transactional id " + quote(id) + ": " + problem;
        return error(code, reason, message).with("transactional_id", id);
    }

    private static String quote(String clientText) {
        return "'" + escape(clientText) + "'";
    }

    private static String name(String topic, int partition) {
        return escape(topic) + "-" + partition;
    }
}
