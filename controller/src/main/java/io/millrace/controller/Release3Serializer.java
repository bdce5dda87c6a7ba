package io.millrace.controller;

import akka.actor.ExtendedActorSystem;
import com.fasterxml.jackson.databind.JsonNode;
import com.fasterxml.jackson.databind.node.ObjectNode;
import io.millrace.common.serialization.NamedCborSerializer;
import io.millrace.controller.api.ControllerReply;
import io.millrace.controller.api.Grant;
import io.millrace.controller.metadata.MetadataResult;
import io.millrace.controller.metadata.SecurityMetadata;
import io.millrace.controller.quorum.ProposalOutcome;
import io.millrace.errors.ApiError;
import io.millrace.errors.ClusterError;
import io.millrace.errors.PartitionError;
import io.millrace.errors.RequestError;
import io.millrace.errors.SecurityError;
import io.millrace.errors.TopicError;
import io.millrace.partition.replica.api.TransferFailure;
import java.io.IOException;
import java.io.NotSerializableException;
import java.io.UncheckedIOException;
import java.util.List;
import java.util.Map;
import java.util.Set;
import org.jspecify.annotations.Nullable;

/**
 * The serializer for a rolling upgrade from 3.0.0. That release has one message type for each failure, instead of
 * {@link ControllerReply.Failed} and {@link MetadataResult.Rejected}. Thread-safe.
 *
 * <p>It writes a failure with the name and fields of 3.0.0, and adds the error in the field {@code error}. A broker of
 * 3.0.0 ignores that field, and a later one prefers it. A new error needs no change here, because 3.0.0 receives it as
 * an invalid request with its message.
 *
 * <p>After the support for 3.0.0 has ended, read only the field {@code error}, but keep accepting these names.
 */
public final class Release3Serializer extends NamedCborSerializer {
    private static final String REPLY_PREFIX = "controller-reply.";
    private static final String APPLIED = "metadata-outcome.applied";
    private static final String SECURITY = "security-change-rejected";
    private static final String TRANSFER = "leader-not-transferred";

    /** The failures that are also results of a metadata command in 3.0.0. All others are "invalid" there. */
    private static final Set<String> RESULTS = Set.of("topic-exists", "unknown-topic", SECURITY);

    private static final Map<String, ApiError> SECURITY_REASONS = Map.of(
            "UNKNOWN_USER",
            new SecurityError.UnknownUser(""),
            "USER_EXISTS",
            new SecurityError.UserAlreadyExists(""),
            "LAST_SUPER_USER",
            new SecurityError.LastSuperUser(""),
            "SUPER_USER_REQUIRED",
            new SecurityError.SuperUserRequired(),
            "TOO_MANY_USERS",
            SecurityMetadata.TOO_MANY_USERS,
            "TOO_MANY_ACLS",
            SecurityMetadata.TOO_MANY_ACLS,
            "TOO_MANY_QUOTAS",
            SecurityMetadata.TOO_MANY_QUOTAS,
            "TOO_MANY_REVOCATIONS",
            SecurityMetadata.TOO_MANY_REVOCATIONS);

    /**
     * A failure in the format of 3.0.0.
     *
     * @param fields a map, or the error itself if its components have the same names
     */
    private record OldFailure(String name, Object fields) {}

    /** Called by Akka, which finds this class in {@code millrace-akka.conf}. */
    public Release3Serializer(ExtendedActorSystem system) throws ClassNotFoundException {
        super(system);
    }

    /** Returns the error with the name of the user that the request concerns, which 3.0.0 does not send. */
    public static ApiError withUser(ApiError error, String user) {
        if (error instanceof SecurityError.UnknownUser) {
            return new SecurityError.UnknownUser(user);
        } else if (error instanceof SecurityError.UserAlreadyExists) {
            return new SecurityError.UserAlreadyExists(user);
        }
        return error instanceof SecurityError.LastSuperUser ? new SecurityError.LastSuperUser(user) : error;
    }

    @Override
    public String manifest(Object message) {
        return message instanceof ControllerReply.Failed failed
                ? REPLY_PREFIX + toOld(failed.error()).name()
                : super.manifest(message);
    }

    @Override
    public byte[] toBinary(Object message) {
        if (message instanceof ControllerReply.Failed failed) {
            return super.toBinary(withError(toOld(failed.error()), failed.error()));
        } else if (message instanceof ProposalOutcome.Applied applied
                && applied.result() instanceof MetadataResult.Rejected rejected) {
            OldFailure old = toOld(rejected.error());
            OldFailure result = RESULTS.contains(old.name()) ? old : problem("invalid", problemOf(rejected.error()));
            ObjectNode outcome = mapper.valueToTree(applied);
            outcome.set("result", withError(result, rejected.error()).put("@type", result.name()));
            return super.toBinary(outcome);
        }
        return super.toBinary(message);
    }

    @Override
    public Object fromBinary(byte[] bytes, String manifest) throws NotSerializableException {
        if (manifest.startsWith(REPLY_PREFIX)) {
            ApiError error = readError(manifest.substring(REPLY_PREFIX.length()), readTree(bytes));
            if (error != null) {
                return new ControllerReply.Failed(error);
            }
        } else if (manifest.equals(APPLIED)) {
            JsonNode outcome = readTree(bytes);
            ApiError error = readError(outcome.at("/result/@type").asText(), outcome.path("result"));
            if (error != null) {
                long requestId = outcome.path("requestId").asLong();
                long index = outcome.path("index").asLong();
                return new ProposalOutcome.Applied(requestId, index, new MetadataResult.Rejected(error));
            }
        }
        return super.fromBinary(bytes, manifest);
    }

    private ObjectNode withError(OldFailure old, ApiError error) {
        ObjectNode fields = mapper.valueToTree(old.fields());
        fields.remove("type");
        return fields.set("error", mapper.valueToTree(error));
    }

    private JsonNode readTree(byte[] bytes) {
        try {
            return mapper.readTree(bytes);
        } catch (IOException e) {
            throw new UncheckedIOException(e);
        }
    }

    /** Returns null if the message is not a failure. */
    private @Nullable ApiError readError(String name, JsonNode fields) {
        try {
            return fields.has("error")
                    ? mapper.readerFor(ApiError.class).<ApiError>readValue(fields.get("error"))
                    : fromOld(name, fields);
        } catch (IOException e) {
            return fromOld(name, fields); // Only a later release knows the error.
        }
    }

    private @Nullable ApiError fromOld(String name, JsonNode fields) {
        String topic = fields.path(fields.has("name") ? "name" : "topic").asText();
        String problem = fields.path("problem").asText();
        String reason = fields.path("reason").asText();
        int partition = fields.path("partition").asInt();
        int partitions = fields.path("partitions").asInt();
        int broker = fields.path("brokerId").asInt();
        return switch (name) {
            case "topic-exists" -> new TopicError.TopicAlreadyExists(topic);
            case "unknown-topic" -> new TopicError.UnknownTopic(topic);
            case "unknown-partition" -> new TopicError.UnknownPartition(topic, partition, partitions);
            case "invalid-topic-name" -> new TopicError.InvalidTopicName(topic, problem);
            case "invalid-partitions" ->
                new TopicError.InvalidPartitions(
                        partitions, fields.path("limit").asInt());
            case "invalid-replication-factor" ->
                TopicError.ofReplicationFactor(
                        fields.path("replicationFactor").asInt(),
                        fields.path("brokers").asInt());
            case "invalid-topic-settings", "invalid-broker-settings" ->
                new RequestError.InvalidRequest("settings", problem);
            case "invalid-assignment" -> new RequestError.InvalidRequest("assignment", problem);
            case "invalid-request", "invalid" -> new RequestError.InvalidRequest("request", problem);
            case "unknown-broker" -> new ClusterError.UnknownBroker(broker);
            case "rejected" -> new ClusterError.ReassignmentRefused(problem);
            case "voter-change-rejected" -> new ClusterError.VoterChangeRefused(problem);
            case "not-authorized" ->
                mapper.convertValue(fields.path("grant"), Grant.class).notAuthorized();
            case TRANSFER -> ClusterError.ofTransfer(topic, partition, broker, TransferFailure.valueOf(reason));
            case SECURITY -> SECURITY_REASONS.get(reason);
            default -> null;
        };
    }

    private static OldFailure toOld(ApiError error) {
        return switch (error) {
            case TopicError.TopicAlreadyExists e -> new OldFailure("topic-exists", Map.of("name", e.topic()));
            case TopicError.UnknownTopic e -> new OldFailure("unknown-topic", Map.of("name", e.topic()));
            case TopicError.UnknownPartition _ -> new OldFailure("unknown-partition", error);
            case TopicError.InvalidTopicName e ->
                new OldFailure("invalid-topic-name", Map.of("name", e.topic(), "problem", e.problem()));
            case TopicError.InvalidPartitions _ -> new OldFailure("invalid-partitions", error);
            case TopicError.InvalidReplicationFactor _, TopicError.TooFewBrokers _ ->
                new OldFailure("invalid-replication-factor", error);
            case RequestError.InvalidRequest e
            when e.field().equals("settings") -> problem("invalid-topic-settings", e.problem());
            case RequestError.InvalidRequest e
            when e.field().equals("assignment") -> problem("invalid-assignment", e.problem());
            case ClusterError.UnknownBroker e -> new OldFailure("unknown-broker", Map.of("brokerId", e.broker()));
            case ClusterError.ReassignmentRefused _ -> new OldFailure("rejected", error);
            case ClusterError.VoterChangeRefused _ -> new OldFailure("voter-change-rejected", error);
            case SecurityError.NotAuthorized e -> {
                var resource = Map.of("type", e.resourceType(), "name", e.resource());
                var grant = Map.of("operations", List.of(e.operation()), "resource", resource);
                yield new OldFailure("not-authorized", Map.of("grant", grant));
            }
            case ClusterError.LeaderNotTransferred e -> transfer(e.topic(), e.partition(), e.broker(), e.cause());
            case PartitionError.NoLeader e -> transfer(e.topic(), e.partition(), 0, TransferFailure.NO_LEADER);
            case RequestError.OutcomeUnknown e
            when e.partition().isPresent() ->
                transfer(e.topic(), e.partition().getAsInt(), 0, TransferFailure.NO_RESPONSE);
            default ->
                SECURITY_REASONS.entrySet().stream()
                        .filter(reason -> reason.getValue().equals(withUser(error, "")))
                        .map(reason -> new OldFailure(SECURITY, Map.of("reason", reason.getKey())))
                        .findAny()
                        .orElseGet(() -> problem("invalid-request", problemOf(error)));
        };
    }

    private static OldFailure transfer(String topic, int partition, int broker, TransferFailure reason) {
        return new OldFailure(
                TRANSFER, Map.of("topic", topic, "partition", partition, "brokerId", broker, "reason", reason));
    }

    private static OldFailure problem(String name, String problem) {
        return new OldFailure(name, Map.of("problem", problem));
    }

    private static String problemOf(ApiError error) {
        return error instanceof RequestError.InvalidRequest invalid
                ? invalid.problem()
                : error.describe().message();
    }
}
