package io.millrace.broker.coordinator.group;

import com.fasterxml.jackson.annotation.JsonTypeInfo;
import com.fasterxml.jackson.core.JsonProcessingException;
import com.fasterxml.jackson.databind.DeserializationFeature;
import com.fasterxml.jackson.databind.ObjectMapper;
import com.fasterxml.jackson.databind.json.JsonMapper;
import com.fasterxml.jackson.databind.jsontype.NamedType;
import com.fasterxml.jackson.datatype.jdk8.Jdk8Module;
import io.millrace.broker.coordinator.group.state.CoordinatorRecord;
import io.millrace.broker.coordinator.group.state.GroupCommand;
import io.millrace.broker.coordinator.group.state.GroupReply;
import io.millrace.broker.error.ApiError;
import io.millrace.partition.raft.model.Payload;
import io.millrace.protocol.Bytes;
import java.io.IOException;
import java.nio.charset.StandardCharsets;
import java.util.Map;

/**
 * The JSON encoding of coordinator records in the log, and of group commands and replies between brokers. JSON was
 * chosen so that operators can read the log when they troubleshoot.
 *
 * <pre>{@code {"type":"offset","group":"g","partition":{"topicId":7,"partition":0},"committed":{"offset":5,"metadata":""}}}</pre>
 *
 * <p>The JSON fields are the record components. Later versions must read the log, so a component must never change its
 * name or meaning. Decoding is strict.
 */
final class GroupJson {
    /** The type names in the log. Never change one. */
    private static final Map<String, Class<? extends CoordinatorRecord>> RECORD_TYPES = Map.of(
            "group", CoordinatorRecord.GroupRecord.class,
            "group-gone", CoordinatorRecord.GroupTombstone.class,
            "member", CoordinatorRecord.MemberRecord.class,
            "member-gone", CoordinatorRecord.MemberTombstone.class,
            "offset", CoordinatorRecord.OffsetRecord.class,
            "offset-gone", CoordinatorRecord.OffsetTombstone.class);

    /** The type ids of commands. They are part of the wire format and must never change. */
    static final Map<String, Class<? extends GroupCommand>> COMMAND_TYPES = Map.ofEntries(
            Map.entry("heartbeat", GroupCommand.Heartbeat.class),
            Map.entry("leave", GroupCommand.Leave.class),
            Map.entry("commit", GroupCommand.Commit.class),
            Map.entry("fetch-offsets", GroupCommand.FetchOffsets.class),
            Map.entry("list-groups", GroupCommand.ListGroups.class),
            Map.entry("describe", GroupCommand.Describe.class),
            Map.entry("delete", GroupCommand.Delete.class));

    /** The type ids of replies. They are part of the wire format and must never change. */
    static final Map<String, Class<? extends GroupReply>> REPLY_TYPES = Map.ofEntries(
            Map.entry("rejected", GroupReply.Rejected.class),
            Map.entry("done", GroupReply.Done.class),
            Map.entry("assigned", GroupReply.Assigned.class),
            Map.entry("offsets-committed", GroupReply.OffsetsCommitted.class),
            Map.entry("offsets", GroupReply.Offsets.class),
            Map.entry("listed", GroupReply.Listed.class),
            Map.entry("described", GroupReply.Described.class));

    /** The type ids of errors in replies. They are part of the wire format and must never change. */
    static final Map<String, Class<? extends ApiError>> ERROR_TYPES = Map.ofEntries(
            Map.entry("unknown-topic", ApiError.UnknownTopic.class),
            Map.entry("unknown-partition", ApiError.UnknownPartition.class),
            Map.entry("unknown-broker", ApiError.UnknownBroker.class),
            Map.entry("leader-not-transferred", ApiError.LeaderNotTransferred.class),
            Map.entry("offset-out-of-range", ApiError.OffsetOutOfRange.class),
            Map.entry("message-too-large", ApiError.MessageTooLarge.class),
            Map.entry("empty-batch", ApiError.EmptyBatch.class),
            Map.entry("corrupt-batch", ApiError.CorruptBatch.class),
            Map.entry("compression-not-allowed", ApiError.CompressionNotAllowed.class),
            Map.entry("invalid-request", ApiError.InvalidRequest.class),
            Map.entry("invalid-record", ApiError.InvalidRecord.class),
            Map.entry("messages-rejected", ApiError.MessagesRejected.class),
            Map.entry("invalid-topic-name", ApiError.InvalidTopicName.class),
            Map.entry("invalid-partitions", ApiError.InvalidPartitions.class),
            Map.entry("invalid-replication-factor", ApiError.InvalidReplicationFactor.class),
            Map.entry("too-few-brokers", ApiError.TooFewBrokers.class),
            Map.entry("topic-already-exists", ApiError.TopicAlreadyExists.class),
            Map.entry("reassignment-rejected", ApiError.ReassignmentRefused.class),
            Map.entry("voter-change-rejected", ApiError.VoterChangeRefused.class),
            Map.entry("inconsistent-cluster-id", ApiError.InconsistentClusterId.class),
            Map.entry("unknown-producer", ApiError.UnknownProducer.class),
            Map.entry("producer-fenced", ApiError.ProducerFenced.class),
            Map.entry("out-of-order-sequence", ApiError.OutOfOrderSequence.class),
            Map.entry("duplicate-too-old", ApiError.DuplicateTooOld.class),
            Map.entry("no-leader", ApiError.NoLeader.class),
            Map.entry("outcome-unknown", ApiError.OutcomeUnknown.class),
            Map.entry("overloaded", ApiError.Overloaded.class),
            Map.entry("controller-unavailable", ApiError.ControllerUnavailable.class),
            Map.entry("broker-not-ready", ApiError.BrokerNotReady.class),
            Map.entry("disk-full", ApiError.DiskFull.class),
            Map.entry("not-enough-replicas", ApiError.NotEnoughReplicas.class),
            Map.entry("replica-failed", ApiError.ReplicaFailed.class),
            Map.entry("consumer-stalled", ApiError.ConsumerStalled.class),
            Map.entry("request-timed-out", ApiError.RequestTimedOut.class),
            Map.entry("unknown-group", ApiError.UnknownGroup.class),
            Map.entry("unknown-member", ApiError.UnknownMember.class),
            Map.entry("fenced-member-epoch", ApiError.FencedMemberEpoch.class),
            Map.entry("instance-id-in-use", ApiError.InstanceIdInUse.class),
            Map.entry("group-not-empty", ApiError.GroupNotEmpty.class),
            Map.entry("partition-not-owned", ApiError.PartitionNotOwned.class),
            Map.entry("offset-beyond-log-end", ApiError.OffsetBeyondLogEnd.class),
            Map.entry("coordinator-unavailable", ApiError.CoordinatorUnavailable.class),
            Map.entry("group-full", ApiError.GroupFull.class),
            Map.entry("too-many-groups", ApiError.TooManyGroups.class),
            Map.entry("not-authorized", ApiError.NotAuthorized.class),
            Map.entry("not-authenticated", ApiError.NotAuthenticated.class),
            Map.entry("session-expired", ApiError.SessionExpired.class),
            Map.entry("authentication-unavailable", ApiError.AuthenticationUnavailable.class),
            Map.entry("security-disabled", ApiError.SecurityDisabled.class),
            Map.entry("quota-exceeded", ApiError.QuotaExceeded.class),
            Map.entry("unknown-user", ApiError.UnknownUser.class),
            Map.entry("user-already-exists", ApiError.UserAlreadyExists.class),
            Map.entry("last-super-user", ApiError.LastSuperUser.class),
            Map.entry("super-user-required", ApiError.SuperUserRequired.class),
            Map.entry("internal-error", ApiError.InternalServerError.class));

    @JsonTypeInfo(use = JsonTypeInfo.Id.NAME, property = "type")
    private interface Typed {}

    private static final ObjectMapper JSON = mapper();

    private GroupJson() {}

    private static ObjectMapper mapper() {
        JsonMapper.Builder builder = JsonMapper.builder()
                .addModule(new Jdk8Module())
                .enable(
                        DeserializationFeature.FAIL_ON_MISSING_CREATOR_PROPERTIES,
                        DeserializationFeature.FAIL_ON_NULL_CREATOR_PROPERTIES,
                        DeserializationFeature.FAIL_ON_NULL_FOR_PRIMITIVES);
        registerTypes(builder, CoordinatorRecord.class, RECORD_TYPES);
        registerTypes(builder, GroupCommand.class, COMMAND_TYPES);
        registerTypes(builder, GroupReply.class, REPLY_TYPES);
        registerTypes(builder, ApiError.class, ERROR_TYPES);
        return builder.build();
    }

    /** Requires an id for every subtype, because Jackson would silently fall back to the class name. */
    private static <T> void registerTypes(
            JsonMapper.Builder builder, Class<T> base, Map<String, Class<? extends T>> typesById) {
        for (Class<?> subtype : base.getPermittedSubclasses()) {
            if (!typesById.containsValue(subtype)) {
                throw new IllegalStateException(subtype.getName() + " has no JSON type id");
            }
        }
        builder.addMixIn(base, Typed.class);
        typesById.forEach((id, subtype) -> builder.registerSubtypes(new NamedType(subtype, id)));
    }

    static Bytes encode(CoordinatorRecord record) {
        return Bytes.wrap(bytes(record, CoordinatorRecord.class));
    }

    /**
     * Decodes a coordinator record.
     *
     * @throws IllegalArgumentException if the input is not a record that this version knows
     */
    static CoordinatorRecord decodeRecord(Bytes bytes) {
        return decode(bytes.unsafeArray(), bytes.unsafeOffset(), bytes.size(), CoordinatorRecord.class);
    }

    static Payload encode(GroupCommand command) {
        return Payload.wrap(bytes(command, GroupCommand.class));
    }

    static Payload encode(GroupReply reply) {
        return Payload.wrap(bytes(reply, GroupReply.class));
    }

    /**
     * Decodes a command.
     *
     * @throws IllegalArgumentException if the input is not a command that this version knows
     */
    static GroupCommand decodeCommand(Payload payload) {
        return decode(payload.array(), payload.arrayOffset(), payload.sizeBytes(), GroupCommand.class);
    }

    /**
     * Decodes a reply.
     *
     * @throws IllegalArgumentException if the input is not a reply that this version knows
     */
    static GroupReply decodeReply(Payload payload) {
        return decode(payload.array(), payload.arrayOffset(), payload.sizeBytes(), GroupReply.class);
    }

    private static byte[] bytes(Object value, Class<?> family) {
        try {
            return JSON.writerFor(family).writeValueAsBytes(value);
        } catch (JsonProcessingException e) {
            throw new IllegalStateException(e);
        }
    }

    private static <T> T decode(byte[] array, int offset, int size, Class<T> family) {
        try {
            return JSON.readValue(array, offset, size, family);
        } catch (IOException e) {
            throw new IllegalArgumentException(
                    "cannot decode group message: "
                            + new String(array, offset, Math.min(size, 200), StandardCharsets.UTF_8),
                    e);
        }
    }
}
