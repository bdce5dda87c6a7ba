package io.millrace.api.request;

import static io.millrace.partition.net.ClientText.escape;

import com.google.rpc.Code;
import io.millrace.node.error.ApiError;
import io.millrace.protocol.ClusterIdHeader;
import io.millrace.protocol.record.CompressionTypes;
import io.millrace.protocol.v1.Error;
import io.millrace.protocol.v1.ErrorReason;
import io.millrace.protocol.v1.Rejection;
import io.millrace.protocol.v1.Rejections;
import java.time.Duration;
import java.util.LinkedHashMap;
import java.util.Map;

/**
 * The single mapping from each {@link ApiError} to its status code, reason, data and retry delay. It implements the
 * contract in {@code errors.proto}. All text in a description is truncated and escaped.
 */
public final class ErrorDescriptions {
    /** The limit on listed rejections. Most clients limit trailers to 8 KiB, and base64 adds a third. */
    private static final int REJECTIONS_MAX = 10;

    /** The limit on a message or a data value, which may quote any text of the request. */
    private static final int TEXT_LENGTH_MAX = 1_000;

    private static final Duration NO_RETRY = Duration.ZERO;
    /** The approximate duration of an election. */
    private static final Duration ELECTION_RETRY_DELAY = Duration.ofMillis(250);

    private static final Duration OVERLOAD_RETRY_DELAY = Duration.ofMillis(100);
    /** A long delay, because a full disk needs an operator's intervention. */
    private static final Duration DISK_FULL_RETRY_DELAY = Duration.ofSeconds(1);

    private static final Duration STARTUP_RETRY_DELAY = Duration.ofMillis(500);

    private ErrorDescriptions() {}

    /**
     * The description of an error for the client.
     *
     * @param retryDelay the suggested delay, or zero if the request should not be retried unchanged
     */
    public record ErrorDescription(
            Code code, ErrorReason reason, String message, Map<String, String> data, Duration retryDelay) {
        ErrorDescription with(String key, Object value) {
            Map<String, String> more = new LinkedHashMap<>(data);
            more.put(key, escape(value.toString(), TEXT_LENGTH_MAX));
            return new ErrorDescription(code, reason, message, more, retryDelay);
        }

        ErrorDescription retryAfter(Duration delay) {
            return new ErrorDescription(code, reason, message, data, delay);
        }
    }

    /** Returns the name of an error's reason, such as NO_LEADER. */
    public static String reasonName(ApiError error) {
        return reason(error).name();
    }

    /** Builds no text for the errors that one request can have for thousands of partitions. */
    public static ErrorReason reason(ApiError error) {
        if (error instanceof ApiError.NotAuthorized) {
            return ErrorReason.NOT_AUTHORIZED;
        }
        return error instanceof ApiError.UnknownTopic
                ? ErrorReason.UNKNOWN_TOPIC
                : describe(error).reason();
    }

    private static ErrorDescription describeFairShare(ApiError.FairShareExceeded f) {
        ErrorDescription full = describe(f.cause());
        String message = escape(f.principal()) + " has used up its fair share of " + f.capacity() + ": it needs "
                + f.needed() + ", and may hold " + f.share()
                + ", which is half of what other principals leave free. Delete or release what it no longer needs";
        return new ErrorDescription(full.code(), full.reason(), message, full.data(), full.retryDelay())
                .with("capacity", f.capacity());
    }

    public static ErrorDescription describe(ApiError apiError) {
        if (apiError instanceof ApiError.MessagesRejected f) {
            return describe(f.first());
        } else if (apiError instanceof ApiError.InvalidRecord f) {
            return describe(f.cause()).with("record_index", f.index());
        } else if (apiError instanceof ApiError.FairShareExceeded f) {
            return describeFairShare(f);
        } else if (apiError instanceof ApiError.UnknownTopic f) {
            return description(
                            Code.NOT_FOUND, ErrorReason.UNKNOWN_TOPIC, "there is no topic '" + escape(f.topic()) + "'")
                    .with("topic", escape(f.topic()));
        } else if (apiError instanceof ApiError.UnknownPartition f) {
            return description(
                            Code.NOT_FOUND,
                            ErrorReason.UNKNOWN_PARTITION,
                            "topic '" + escape(f.topic()) + "' has partitions 0 to " + (f.partitions() - 1) + ", not "
                                    + f.partition())
                    .with("topic", escape(f.topic()))
                    .with("partition", f.partition())
                    .with("partitions", f.partitions());
        } else if (apiError instanceof ApiError.UnknownBroker f) {
            return description(Code.NOT_FOUND, ErrorReason.UNKNOWN_BROKER, "there is no broker " + f.broker())
                    .with("broker", f.broker());
        } else if (apiError instanceof ApiError.LeaderNotTransferred f) {
            return description(
                            Code.FAILED_PRECONDITION,
                            ErrorReason.LEADER_NOT_TRANSFERRED,
                            "leadership of " + escape(f.topic()) + "-" + f.partition()
                                    + " was not transferred to broker " + f.broker() + ": "
                                    + f.cause().text())
                    .with("topic", escape(f.topic()))
                    .with("partition", f.partition())
                    .with("broker", f.broker())
                    .with("problem", f.cause().name());
        } else if (apiError instanceof ApiError.OffsetOutOfRange f) {
            return description(
                            Code.OUT_OF_RANGE,
                            ErrorReason.OFFSET_OUT_OF_RANGE,
                            "offset " + f.offset() + " is out of range for " + escape(f.topic()) + "-" + f.partition()
                                    + "; the valid range is " + f.earliest() + " to " + f.latest())
                    .with("offset", f.offset())
                    .with("earliest_offset", f.earliest())
                    .with("latest_offset", f.latest());
        } else if (apiError instanceof ApiError.MessageTooLarge f) {
            return description(
                            Code.INVALID_ARGUMENT,
                            ErrorReason.MESSAGE_TOO_LARGE,
                            f.what() + " is too large: " + f.sizeBytes() + " bytes; the limit is " + f.limitBytes())
                    .with("size_bytes", f.sizeBytes())
                    .with("limit_bytes", f.limitBytes());
        } else if (apiError instanceof ApiError.EmptyBatch) {
            return description(Code.INVALID_ARGUMENT, ErrorReason.EMPTY_BATCH, "the request has no records");
        } else if (apiError instanceof ApiError.CorruptBatch f) {
            return description(Code.INVALID_ARGUMENT, ErrorReason.CORRUPT_BATCH, f.problem())
                    .with("problem", f.problem())
                    .with("position", f.position());
        } else if (apiError instanceof ApiError.CompressionNotAllowed f) {
            String compression = CompressionTypes.nameOf(f.compression());
            return description(
                            Code.INVALID_ARGUMENT,
                            ErrorReason.COMPRESSION_NOT_ALLOWED,
                            "compression type " + compression + " is not allowed; the topic's compression.types is "
                                    + f.allowed())
                    .with("compression", compression)
                    .with("allowed", f.allowed().toString());
        } else if (apiError instanceof ApiError.InvalidRequest f) {
            return description(Code.INVALID_ARGUMENT, ErrorReason.INVALID_REQUEST, f.field() + ": " + f.problem())
                    .with("field", f.field());
        } else if (apiError instanceof ApiError.NotAuthorized f) {
            String name = f.resource().isEmpty() ? "" : " '" + escape(f.resource()) + "'";
            return description(
                            Code.PERMISSION_DENIED,
                            ErrorReason.NOT_AUTHORIZED,
                            "operation " + f.operation() + " is not authorized on resource " + f.resourceType() + name)
                    .with("operation", f.operation())
                    .with("resource_type", f.resourceType())
                    .with("resource", escape(f.resource()));
        }
        return describeTopicError(apiError);
    }

    private static ErrorDescription describeTopicError(ApiError apiError) {
        if (apiError instanceof ApiError.InvalidTopicName f) {
            return description(Code.INVALID_ARGUMENT, ErrorReason.INVALID_TOPIC_NAME, f.problem())
                    .with("topic", escape(f.topic()));
        } else if (apiError instanceof ApiError.InvalidPartitions f) {
            return description(
                            Code.INVALID_ARGUMENT,
                            ErrorReason.INVALID_PARTITIONS,
                            "a topic must have 1 to " + f.limit() + " partitions, not " + f.partitions())
                    .with("partitions", f.partitions())
                    .with("limit", f.limit());
        } else if (apiError instanceof ApiError.InvalidReplicationFactor f) {
            return description(
                            Code.INVALID_ARGUMENT,
                            ErrorReason.INVALID_REPLICATION_FACTOR,
                            "replication factor " + f.replicationFactor() + " is invalid; it must be at least 1")
                    .with("replication_factor", f.replicationFactor())
                    .with("brokers", f.brokers());
        } else if (apiError instanceof ApiError.TooFewBrokers f) {
            return description(
                            Code.FAILED_PRECONDITION,
                            ErrorReason.INVALID_REPLICATION_FACTOR,
                            "replication factor " + f.replicationFactor() + " exceeds the number of brokers, "
                                    + f.brokers())
                    .with("replication_factor", f.replicationFactor())
                    .with("brokers", f.brokers());
        } else if (apiError instanceof ApiError.TopicAlreadyExists f) {
            return description(
                            Code.ALREADY_EXISTS,
                            ErrorReason.TOPIC_ALREADY_EXISTS,
                            "topic '" + escape(f.topic()) + "' already exists")
                    .with("topic", escape(f.topic()));
        }
        return describeProducerError(apiError);
    }

    private static ErrorDescription describeProducerError(ApiError apiError) {
        if (apiError instanceof ApiError.UnknownProducer f) {
            return description(
                            Code.FAILED_PRECONDITION,
                            ErrorReason.UNKNOWN_PRODUCER,
                            "producer " + f.producerId() + " is unknown to " + escape(f.topic()) + "-" + f.partition()
                                    + "; its first batch must have sequence 0")
                    .with("topic", escape(f.topic()))
                    .with("partition", f.partition())
                    .with("producer_id", f.producerId());
        } else if (apiError instanceof ApiError.ProducerFenced f) {
            return description(
                            Code.FAILED_PRECONDITION,
                            ErrorReason.PRODUCER_FENCED,
                            "producer " + f.producerId() + " is fenced in " + escape(f.topic()) + "-" + f.partition()
                                    + ": the batch has epoch " + f.epoch() + ", but the current epoch is "
                                    + f.currentEpoch())
                    .with("topic", escape(f.topic()))
                    .with("partition", f.partition())
                    .with("producer_id", f.producerId())
                    .with("epoch", f.epoch())
                    .with("current_epoch", f.currentEpoch());
        } else if (apiError instanceof ApiError.OutOfOrderSequence f) {
            return description(
                            Code.FAILED_PRECONDITION,
                            ErrorReason.OUT_OF_ORDER_SEQUENCE,
                            "the next batch of producer " + f.producerId() + " in " + escape(f.topic()) + "-"
                                    + f.partition() + " must have sequence " + f.expectedSequence() + ", not "
                                    + f.sequence())
                    .with("topic", escape(f.topic()))
                    .with("partition", f.partition())
                    .with("producer_id", f.producerId())
                    .with("sequence", f.sequence())
                    .with("expected_sequence", f.expectedSequence());
        } else if (apiError instanceof ApiError.ReassignmentRefused f) {
            return description(Code.FAILED_PRECONDITION, ErrorReason.REASSIGNMENT_REFUSED, f.problem())
                    .with("problem", f.problem());
        } else if (apiError instanceof ApiError.PolicyViolation f) {
            return description(Code.FAILED_PRECONDITION, ErrorReason.POLICY_VIOLATION, f.problem())
                    .with("problem", f.problem());
        } else if (apiError instanceof ApiError.VoterChangeRefused f) {
            return description(Code.FAILED_PRECONDITION, ErrorReason.VOTER_CHANGE_REFUSED, f.problem())
                    .with("problem", f.problem());
        } else if (apiError instanceof ApiError.InconsistentClusterId f) {
            return description(
                            Code.FAILED_PRECONDITION,
                            ErrorReason.INCONSISTENT_CLUSTER_ID,
                            ClusterIdHeader.mismatch(f.expected(), f.actual()))
                    .with("expected_cluster_id", f.expected())
                    .with("cluster_id", f.actual());
        } else if (apiError instanceof ApiError.DuplicateTooOld f) {
            return description(
                            Code.ALREADY_EXISTS,
                            ErrorReason.DUPLICATE_TOO_OLD,
                            "producer " + f.producerId() + " has already written sequence " + f.sequence() + " to "
                                    + escape(f.topic()) + "-" + f.partition() + ", and its offset is no longer known")
                    .with("topic", escape(f.topic()))
                    .with("partition", f.partition())
                    .with("producer_id", f.producerId())
                    .with("sequence", f.sequence());
        }
        return describeGroupError(apiError);
    }

    private static ErrorDescription describeGroupError(ApiError apiError) {
        if (apiError instanceof ApiError.UnknownGroup f) {
            return description(
                            Code.NOT_FOUND, ErrorReason.UNKNOWN_GROUP, "there is no group '" + escape(f.group()) + "'")
                    .with("group", escape(f.group()));
        } else if (apiError instanceof ApiError.LeaseExpired f) {
            return description(
                            Code.FAILED_PRECONDITION,
                            ErrorReason.LEASE_EXPIRED,
                            "the message's lease has ended or belongs to another consumer; renew leases in time, or"
                                    + " raise the group's lease.ms")
                    .with("group", escape(f.group()));
        } else if (apiError instanceof ApiError.UnknownMember f) {
            return description(
                            Code.NOT_FOUND,
                            ErrorReason.UNKNOWN_MEMBER,
                            "group '" + escape(f.group()) + "' has no member '" + escape(f.memberId())
                                    + "'; its session may have expired")
                    .with("group", escape(f.group()))
                    .with("member_id", escape(f.memberId()));
        } else if (apiError instanceof ApiError.FencedMemberEpoch f) {
            return description(
                            Code.FAILED_PRECONDITION,
                            ErrorReason.FENCED_MEMBER_EPOCH,
                            "member '" + escape(f.memberId()) + "' of group '" + escape(f.group()) + "' is in epoch "
                                    + f.currentEpoch() + ", not " + f.memberEpoch())
                    .with("group", escape(f.group()))
                    .with("member_id", escape(f.memberId()))
                    .with("member_epoch", f.memberEpoch())
                    .with("current_epoch", f.currentEpoch());
        } else if (apiError instanceof ApiError.InstanceIdInUse f) {
            return description(
                            Code.ALREADY_EXISTS,
                            ErrorReason.INSTANCE_ID_IN_USE,
                            "instance id '" + escape(f.instanceId()) + "' of group '" + escape(f.group())
                                    + "' is in use by member '" + escape(f.memberId())
                                    + "'; wait until that member leaves or its session expires")
                    .with("group", escape(f.group()))
                    .with("instance_id", escape(f.instanceId()))
                    .with("member_id", escape(f.memberId()));
        } else if (apiError instanceof ApiError.GroupNotEmpty f) {
            return description(
                            Code.FAILED_PRECONDITION,
                            ErrorReason.GROUP_NOT_EMPTY,
                            "group '" + escape(f.group()) + "' has members (" + f.members()
                                    + "); this operation requires an empty group")
                    .with("group", escape(f.group()))
                    .with("members", f.members());
        } else if (apiError instanceof ApiError.PartitionNotOwned f) {
            return description(
                            Code.FAILED_PRECONDITION,
                            ErrorReason.PARTITION_NOT_OWNED,
                            "member '" + escape(f.memberId()) + "' of group '" + escape(f.group()) + "' does not own "
                                    + escape(f.topic()) + "-" + f.partition() + " in the given epoch")
                    .with("group", escape(f.group()))
                    .with("member_id", escape(f.memberId()))
                    .with("topic", escape(f.topic()))
                    .with("partition", f.partition());
        } else if (apiError instanceof ApiError.OffsetBeyondLogEnd f) {
            return description(
                            Code.OUT_OF_RANGE,
                            ErrorReason.OFFSET_BEYOND_LOG_END,
                            "cannot commit offset " + f.offset() + " for " + escape(f.topic()) + "-" + f.partition()
                                    + ": the log ends at offset " + f.latest())
                    .with("topic", escape(f.topic()))
                    .with("partition", f.partition())
                    .with("offset", f.offset())
                    .with("latest_offset", f.latest());
        } else if (apiError instanceof ApiError.CoordinatorUnavailable f) {
            return description(Code.UNAVAILABLE, ErrorReason.COORDINATOR_UNAVAILABLE, f.problem())
                    .with("problem", f.problem())
                    .retryAfter(ELECTION_RETRY_DELAY);
        } else if (apiError instanceof ApiError.GroupFull f) {
            return description(
                            Code.RESOURCE_EXHAUSTED,
                            ErrorReason.GROUP_FULL,
                            "group '" + escape(f.group()) + "' has reached the limit of " + f.limit() + " members")
                    .with("group", escape(f.group()))
                    .with("limit", f.limit());
        } else if (apiError instanceof ApiError.TooManyGroups f) {
            return description(
                            Code.RESOURCE_EXHAUSTED,
                            ErrorReason.TOO_MANY_GROUPS,
                            "cannot create group '" + escape(f.group()) + "': its coordinator has reached the limit of "
                                    + f.limit() + " groups")
                    .with("group", escape(f.group()))
                    .with("limit", f.limit());
        }
        return TransactionErrors.describe(apiError)
                .or(() -> SchedulerErrors.describe(apiError))
                .or(() -> RouteErrors.describe(apiError))
                .orElseGet(() -> describeAvailabilityError(apiError));
    }

    private static ErrorDescription describeAvailabilityError(ApiError apiError) {
        if (apiError instanceof ApiError.NoLeader f) {
            ErrorDescription description = description(
                            Code.UNAVAILABLE,
                            ErrorReason.NO_LEADER,
                            escape(f.topic()) + "-" + f.partition() + " has no reachable leader")
                    .with("topic", escape(f.topic()))
                    .with("partition", f.partition());
            if (f.leader().isPresent()) {
                description = description.with("leader", f.leader().getAsInt());
            }
            if (f.leaderAddress().isPresent()) {
                description =
                        description.with("leader_address", f.leaderAddress().get());
            }
            return description.retryAfter(ELECTION_RETRY_DELAY);
        } else if (apiError instanceof ApiError.OutcomeUnknown f) {
            ErrorDescription description = description(
                            Code.UNAVAILABLE, ErrorReason.OUTCOME_UNKNOWN, "the outcome is unknown: " + f.problem())
                    .with("topic", escape(f.topic()));
            return f.partition().isPresent()
                    ? description.with("partition", f.partition().getAsInt())
                    : description;
        } else if (apiError instanceof ApiError.Overloaded f) {
            return description(Code.RESOURCE_EXHAUSTED, ErrorReason.OVERLOADED, f.limit())
                    .with("limit_bytes", f.limitBytes())
                    .retryAfter(OVERLOAD_RETRY_DELAY);
        } else if (apiError instanceof ApiError.ControllerUnavailable f) {
            return description(Code.UNAVAILABLE, ErrorReason.CONTROLLER_UNAVAILABLE, f.problem())
                    .retryAfter(ELECTION_RETRY_DELAY);
        } else if (apiError instanceof ApiError.BrokerNotReady f) {
            return description(
                            Code.UNAVAILABLE,
                            ErrorReason.BROKER_NOT_READY,
                            "this broker is not ready: " + String.join(", ", f.missing()))
                    .retryAfter(STARTUP_RETRY_DELAY);
        } else if (apiError instanceof ApiError.DiskFull f) {
            return description(
                            Code.RESOURCE_EXHAUSTED,
                            ErrorReason.DISK_FULL,
                            "the disk of the leader of " + escape(f.topic()) + "-" + f.partition()
                                    + " is full; writes are rejected until space is freed")
                    .with("topic", escape(f.topic()))
                    .with("partition", f.partition())
                    .retryAfter(DISK_FULL_RETRY_DELAY);
        } else if (apiError instanceof ApiError.NotEnoughReplicas f) {
            return description(
                            Code.UNAVAILABLE,
                            ErrorReason.NOT_ENOUGH_REPLICAS,
                            escape(f.topic()) + "-" + f.partition() + " has " + f.inSync()
                                    + " in-sync replicas, but writes require " + f.required())
                    .with("topic", escape(f.topic()))
                    .with("partition", f.partition())
                    .with("in_sync", f.inSync())
                    .with("required", f.required())
                    .retryAfter(ELECTION_RETRY_DELAY);
        } else if (apiError instanceof ApiError.ReplicaFailed f) {
            return description(
                            Code.UNAVAILABLE,
                            ErrorReason.REPLICA_FAILED,
                            "the leader replica of " + escape(f.topic()) + "-" + f.partition() + " has failed: "
                                    + f.problem())
                    .with("topic", escape(f.topic()))
                    .with("partition", f.partition())
                    .with("problem", f.problem());
        } else if (apiError instanceof ApiError.ConsumerStalled f) {
            return description(
                            Code.DEADLINE_EXCEEDED,
                            ErrorReason.REQUEST_TIMED_OUT,
                            "the consumer was removed from its group because it did not commit its records or read the"
                                    + " stream for " + f.timeoutMillis() + " ms; commit more often, or increase"
                                    + " processing_timeout_millis")
                    .retryAfter(OVERLOAD_RETRY_DELAY);
        } else if (apiError instanceof ApiError.RequestTimedOut) {
            return description(
                            Code.DEADLINE_EXCEEDED,
                            ErrorReason.REQUEST_TIMED_OUT,
                            "the request timed out before it was sent to the partition's leader")
                    .retryAfter(OVERLOAD_RETRY_DELAY);
        } else if (apiError instanceof ApiError.InternalServerError f) {
            return description(
                            Code.INTERNAL,
                            ErrorReason.INTERNAL_ERROR,
                            "internal broker error; search the broker's log for incident " + f.incident())
                    .with("incident", f.incident());
        }
        return describeSecurityError(apiError);
    }

    private static ErrorDescription describeSecurityError(ApiError apiError) {
        if (apiError instanceof ApiError.NotAuthenticated f) {
            return description(
                    Code.UNAUTHENTICATED, ErrorReason.NOT_AUTHENTICATED, "authentication failed: " + f.problem());
        } else if (apiError instanceof ApiError.SessionExpired f) {
            return description(
                            Code.UNAUTHENTICATED,
                            ErrorReason.SESSION_EXPIRED,
                            "the session has expired: " + f.problem() + "; reconnect with current credentials")
                    .retryAfter(OVERLOAD_RETRY_DELAY);
        } else if (apiError instanceof ApiError.AuthenticationUnavailable f) {
            return description(
                            Code.UNAVAILABLE,
                            ErrorReason.AUTHENTICATION_UNAVAILABLE,
                            "the broker cannot check credentials now: " + f.problem())
                    .with("problem", f.problem())
                    .retryAfter(STARTUP_RETRY_DELAY);
        } else if (apiError instanceof ApiError.SecurityDisabled) {
            return description(
                    Code.FAILED_PRECONDITION,
                    ErrorReason.SECURITY_DISABLED,
                    "users and ACLs are unavailable because security is disabled; set millrace.security.enabled");
        } else if (apiError instanceof ApiError.QuotaExceeded f) {
            return description(
                            Code.RESOURCE_EXHAUSTED,
                            ErrorReason.QUOTA_EXCEEDED,
                            "the quota " + f.quota() + " is exceeded; the limit is " + f.limit() + " on each broker")
                    .with("quota", f.quota())
                    .with("limit", f.limit())
                    .retryAfter(Duration.ofMillis(f.retryMillis()));
        } else if (apiError instanceof ApiError.UnknownUser f) {
            return description(Code.NOT_FOUND, ErrorReason.UNKNOWN_USER, "there is no user '" + escape(f.user()) + "'")
                    .with("user", escape(f.user()));
        } else if (apiError instanceof ApiError.UserAlreadyExists f) {
            return description(
                            Code.ALREADY_EXISTS,
                            ErrorReason.USER_ALREADY_EXISTS,
                            "user '" + escape(f.user()) + "' already exists")
                    .with("user", escape(f.user()));
        } else if (apiError instanceof ApiError.SuperUserRequired) {
            return description(
                            Code.PERMISSION_DENIED,
                            ErrorReason.NOT_AUTHORIZED,
                            "only a super user may create, alter or delete a super user")
                    .with("operation", "ALTER")
                    .with("resource_type", "CLUSTER")
                    .with("resource", "");
        } else if (apiError instanceof ApiError.LastSuperUser f) {
            return description(
                            Code.FAILED_PRECONDITION,
                            ErrorReason.LAST_SUPER_USER,
                            "user '" + escape(f.user())
                                    + "' is the last super user; make another user a super user first")
                    .with("user", escape(f.user()));
        }
        throw new IllegalStateException("unmapped error: " + apiError);
    }

    /** Returns whether the error may be temporary. */
    public static boolean isTransient(ApiError apiError) {
        if (apiError instanceof ApiError.SessionExpired) {
            return false; // A client can retry with a new session, but a stream cannot.
        }
        ErrorDescription description = describe(apiError);
        return description.code() == Code.UNAVAILABLE
                || !description.retryDelay().equals(NO_RETRY);
    }

    /** Converts an error to a message that is embedded in a response. */
    public static Error toErrorMessage(ApiError apiError) {
        ErrorDescription description = describe(apiError);
        Error.Builder error = Error.newBuilder()
                .setStatusCode(description.code().getNumber())
                .setReason(description.reason())
                .setMessage(description.message())
                .putAllMetadata(description.data())
                .setRetryDelayMillis((int) description.retryDelay().toMillis());
        if (apiError instanceof ApiError.MessagesRejected rejected) {
            error.setRejections(rejections(rejected));
        }
        return error.build();
    }

    /** Lists the first few invalid messages of a rejected request. */
    public static Rejections rejections(ApiError.MessagesRejected rejected) {
        Rejections.Builder rejections =
                Rejections.newBuilder().setCount(rejected.errors().size());
        rejected.errors().entrySet().stream()
                .limit(REJECTIONS_MAX)
                .forEach(entry -> rejections.addFirst(
                        Rejection.newBuilder().setIndex(entry.getKey()).setError(toErrorMessage(entry.getValue()))));
        return rejections.build();
    }

    static ErrorDescription description(Code code, ErrorReason reason, String message) {
        return new ErrorDescription(code, reason, escape(message, TEXT_LENGTH_MAX), Map.of(), NO_RETRY);
    }
}
