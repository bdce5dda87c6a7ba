package io.millrace.node.error;

import io.millrace.partition.replica.api.TransferFailure;
import io.millrace.protocol.TopicName;
import io.millrace.protocol.record.Compression;
import io.millrace.protocol.record.CompressionTypes;
import java.util.Collections;
import java.util.List;
import java.util.Objects;
import java.util.Optional;
import java.util.OptionalInt;
import java.util.SortedMap;
import java.util.TreeMap;

/**
 * An error of the public API. There is one case for each reason in {@code errors.proto}, with the data that the caller
 * needs to react. {@code ErrorDescriptions} gives each error its status code and message.
 */
public sealed interface ApiError {
    /**
     * The topic does not exist.
     *
     * @param topic the requested name, truncated to the maximum length of a topic name
     */
    record UnknownTopic(String topic) implements ApiError {
        public UnknownTopic {
            topic = topic.substring(0, Math.min(topic.length(), TopicName.LENGTH_MAX));
        }
    }

    record UnknownPartition(String topic, int partition, int partitions) implements ApiError {}

    record UnknownBroker(int broker) implements ApiError {}

    /**
     * The leadership transfer failed.
     *
     * @param cause one of the causes that concern the transfer target
     */
    record LeaderNotTransferred(String topic, int partition, int broker, TransferFailure cause) implements ApiError {
        public boolean alreadyLeader() {
            return cause == TransferFailure.ALREADY_LEADER;
        }
    }

    record OffsetOutOfRange(String topic, int partition, long offset, long earliest, long latest) implements ApiError {}

    record MessageTooLarge(String what, long sizeBytes, long limitBytes) implements ApiError {}

    record EmptyBatch() implements ApiError {}

    record CorruptBatch(String problem, int position) implements ApiError {}

    /**
     * The topic does not allow the batch's compression type.
     *
     * @param allowed the types that the topic allows
     */
    record CompressionNotAllowed(Compression compression, CompressionTypes allowed) implements ApiError {}

    record InvalidRequest(String field, String problem) implements ApiError {}

    /**
     * The rejection of an encoded batch because of one of its records.
     *
     * @param index the record's position in the batch, starting at 0
     * @param later further invalid records of the batch; it may be incomplete
     */
    record InvalidRecord(int index, ApiError cause, List<InvalidRecord> later) implements ApiError {
        public InvalidRecord(int index, ApiError cause) {
            this(index, cause, List.of());
        }
    }

    /**
     * An atomic request contains invalid messages. It is reported with the error of the first one.
     *
     * @param errors the errors by message index; never empty
     */
    record MessagesRejected(SortedMap<Integer, ApiError> errors) implements ApiError {
        public MessagesRejected {
            errors = Collections.unmodifiableSortedMap(new TreeMap<>(errors));
        }

        public ApiError first() {
            return Objects.requireNonNull(errors.get(errors.firstKey()));
        }
    }

    record InvalidTopicName(String topic, String problem) implements ApiError {}

    record InvalidPartitions(int partitions, int limit) implements ApiError {}

    /** The replication factor is not positive. */
    record InvalidReplicationFactor(int replicationFactor, int brokers) implements ApiError {}

    /** The replication factor exceeds the current number of brokers. */
    record TooFewBrokers(int replicationFactor, int brokers) implements ApiError {}

    record TopicAlreadyExists(String topic) implements ApiError {}

    record ReassignmentRefused(String problem) implements ApiError {}

    /** The topic's settings do not allow the operation. */
    record PolicyViolation(String problem) implements ApiError {}

    record VoterChangeRefused(String problem) implements ApiError {}

    /**
     * The request was sent to the wrong cluster.
     *
     * @param expected the cluster that the request was meant for
     * @param actual this broker's cluster
     */
    record InconsistentClusterId(String expected, String actual) implements ApiError {}

    record UnknownProducer(String topic, int partition, long producerId) implements ApiError {}

    record ProducerFenced(String topic, int partition, long producerId, int epoch, int currentEpoch)
            implements ApiError {}

    record OutOfOrderSequence(String topic, int partition, long producerId, int sequence, int expectedSequence)
            implements ApiError {}

    record DuplicateTooOld(String topic, int partition, long producerId, int sequence) implements ApiError {}

    /**
     * The request did not reach a leader of the partition.
     *
     * @param leaderAddress host:port, present only if the leader is known
     */
    record NoLeader(String topic, int partition, OptionalInt leader, Optional<String> leaderAddress)
            implements ApiError {}

    /**
     * The operation may or may not have taken effect.
     *
     * @param partition empty for a change to the topic itself
     */
    record OutcomeUnknown(String topic, OptionalInt partition, String problem) implements ApiError {}

    /**
     * A resource limit has been reached.
     *
     * @param limit a human-readable name of the exhausted resource
     */
    record Overloaded(String limit, long limitBytes) implements ApiError {}

    record ControllerUnavailable(String problem) implements ApiError {}

    record BrokerNotReady(List<String> missing) implements ApiError {
        public static final BrokerNotReady STOPPING = new BrokerNotReady(List.of("it is shutting down"));

        public BrokerNotReady {
            missing = List.copyOf(missing);
        }
    }

    /** The free disk space of the partition leader's broker is down to the reserve. */
    record DiskFull(String topic, int partition) implements ApiError {}

    /**
     * The partition has too few in-sync replicas.
     *
     * @param inSync the number of replicas, including the leader, that respond and have all committed records
     */
    record NotEnoughReplicas(String topic, int partition, int inSync, int required) implements ApiError {}

    record ReplicaFailed(String topic, int partition, String problem) implements ApiError {}

    record RequestTimedOut() implements ApiError {}

    /** The client of a {@code Consume} stream has neither committed nor read for its processing timeout. */
    record ConsumerStalled(int timeoutMillis) implements ApiError {}

    record UnknownGroup(String group) implements ApiError {}

    /** A settlement for a message that the member of a share group does not hold. */
    record LeaseExpired(String group) implements ApiError {}

    record UnknownMember(String group, String memberId) implements ApiError {}

    record FencedMemberEpoch(String group, String memberId, long memberEpoch, long currentEpoch) implements ApiError {}

    /**
     * Another member uses the instance id.
     *
     * @param memberId the member that holds the instance id
     */
    record InstanceIdInUse(String group, String instanceId, String memberId) implements ApiError {}

    record GroupNotEmpty(String group, int members) implements ApiError {}

    record PartitionNotOwned(String group, String memberId, String topic, int partition) implements ApiError {}

    /**
     * The offset is beyond the end of the log.
     *
     * @param latest the offset that the next record will get
     */
    record OffsetBeyondLogEnd(String topic, int partition, long offset, long latest) implements ApiError {}

    record CoordinatorUnavailable(String problem) implements ApiError {}

    record GroupFull(String group, int limit) implements ApiError {}

    /**
     * The coordinator cannot hold another group.
     *
     * @param limit the maximum number of groups per coordinator
     */
    record TooManyGroups(String group, int limit) implements ApiError {}

    /**
     * The principal has used up its fair share of a capacity.
     *
     * @param needed what the principal would hold after the request
     * @param cause the error for the exhausted total, which determines the reason
     */
    record FairShareExceeded(String capacity, String principal, long needed, long share, ApiError cause)
            implements ApiError {}

    /**
     * The caller may not perform the operation.
     *
     * @param resource the resource's name; empty for the cluster, and if the caller may not learn the name
     */
    record NotAuthorized(String operation, String resourceType, String resource) implements ApiError {
        private static final int NAME_LENGTH_MAX = 256;

        /** Shortens the name, because a request can repeat the error for each of a topic's partitions. */
        public NotAuthorized {
            if (resource.length() > NAME_LENGTH_MAX) {
                resource = resource.substring(0, NAME_LENGTH_MAX - 3) + "...";
            }
        }
    }

    /**
     * The credentials are missing or invalid.
     *
     * @param problem must not contain a secret or reveal whether a user exists
     */
    record NotAuthenticated(String problem) implements ApiError {}

    /** The credentials of an open stream or connection are no longer valid. */
    record SessionExpired(String problem) implements ApiError {}

    /** The broker cannot check credentials now. */
    record AuthenticationUnavailable(String problem) implements ApiError {}

    record SecurityDisabled() implements ApiError {}

    /**
     * The principal has reached a quota.
     *
     * @param quota the name of the limit, as in {@code QuotaListing}
     */
    record QuotaExceeded(String quota, long limit, long retryMillis) implements ApiError {}

    record UnknownScheduledMessage(String id) implements ApiError {}

    record TooManyScheduledMessages(long limit) implements ApiError {}

    record UnknownRoute(String route) implements ApiError {}

    record RouteAlreadyExists(String route) implements ApiError {}

    record UnknownUser(String user) implements ApiError {}

    record UserAlreadyExists(String user) implements ApiError {}

    record LastSuperUser(String user) implements ApiError {}

    /** The caller may change users, but not a super user. */
    record SuperUserRequired() implements ApiError {}

    /** Another producer has taken over the transactional id. The request was not applied. */
    record TransactionFenced(String transactionalId) implements ApiError {}

    /** The transaction is known to be aborted. */
    record TransactionAborted(String transactionalId, Cause cause) implements ApiError {
        public enum Cause {
            CLIENT,
            TIMEOUT,
            OPERATOR
        }
    }

    record InvalidTransactionState(String transactionalId, String problem) implements ApiError {}

    record UnknownTransactionalId(String transactionalId) implements ApiError {}

    /** The previous transaction of the transactional id is still being completed. */
    record ConcurrentTransactions(String transactionalId) implements ApiError {}

    /** @param limitName what is limited, such as "partitions in a transaction" */
    record TransactionLimitReached(String limitName, long limit) implements ApiError {}

    /** An open transaction has an offset for a requested partition. */
    record UnstableOffsets(String group) implements ApiError {}

    record InternalServerError(String incident) implements ApiError {}

    default ApiException asException() {
        return new ApiException(this);
    }
}
