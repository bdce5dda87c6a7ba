package io.millrace.broker.group;

import com.fasterxml.jackson.annotation.JsonTypeInfo;
import com.fasterxml.jackson.core.JsonProcessingException;
import com.fasterxml.jackson.databind.DeserializationFeature;
import com.fasterxml.jackson.databind.ObjectMapper;
import com.fasterxml.jackson.databind.json.JsonMapper;
import com.fasterxml.jackson.databind.jsontype.NamedType;
import com.fasterxml.jackson.datatype.jdk8.Jdk8Module;
import io.millrace.broker.Failure;
import io.millrace.broker.group.state.Fact;
import io.millrace.broker.group.state.GroupCommand;
import io.millrace.broker.group.state.GroupReply;
import io.millrace.partition.raft.Payload;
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
    private static final Map<String, Class<? extends Fact>> FACTS = Map.of(
            "group", Fact.GroupIs.class,
            "group-gone", Fact.GroupGone.class,
            "member", Fact.MemberIs.class,
            "member-gone", Fact.MemberGone.class,
            "offset", Fact.OffsetIs.class,
            "offset-gone", Fact.OffsetGone.class);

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
            Map.entry("rejected", GroupReply.Refused.class),
            Map.entry("done", GroupReply.Done.class),
            Map.entry("assigned", GroupReply.Assigned.class),
            Map.entry("offsets-committed", GroupReply.OffsetsCommitted.class),
            Map.entry("offsets", GroupReply.Offsets.class),
            Map.entry("listed", GroupReply.Listed.class),
            Map.entry("described", GroupReply.Described.class));

    /** The type ids of errors in replies. They are part of the wire format and must never change. */
    static final Map<String, Class<? extends Failure>> ERROR_TYPES = Map.ofEntries(
            Map.entry("unknown-topic", Failure.UnknownTopic.class),
            Map.entry("unknown-partition", Failure.UnknownPartition.class),
            Map.entry("unknown-broker", Failure.UnknownBroker.class),
            Map.entry("leader-not-transferred", Failure.LeaderNotTransferred.class),
            Map.entry("offset-out-of-range", Failure.OffsetOutOfRange.class),
            Map.entry("message-too-large", Failure.MessageTooLarge.class),
            Map.entry("empty-batch", Failure.EmptyBatch.class),
            Map.entry("corrupt-batch", Failure.CorruptBatch.class),
            Map.entry("compression-not-allowed", Failure.CompressionNotAllowed.class),
            Map.entry("invalid-request", Failure.InvalidRequest.class),
            Map.entry("invalid-record", Failure.InvalidRecord.class),
            Map.entry("messages-rejected", Failure.MessagesRejected.class),
            Map.entry("invalid-topic-name", Failure.InvalidTopicName.class),
            Map.entry("invalid-partitions", Failure.InvalidPartitions.class),
            Map.entry("invalid-replication-factor", Failure.InvalidReplicationFactor.class),
            Map.entry("too-few-brokers", Failure.TooFewBrokers.class),
            Map.entry("topic-already-exists", Failure.TopicAlreadyExists.class),
            Map.entry("reassignment-rejected", Failure.ReassignmentRefused.class),
            Map.entry("voter-change-rejected", Failure.VoterChangeRefused.class),
            Map.entry("inconsistent-cluster-id", Failure.InconsistentClusterId.class),
            Map.entry("unknown-producer", Failure.UnknownProducer.class),
            Map.entry("producer-fenced", Failure.ProducerFenced.class),
            Map.entry("out-of-order-sequence", Failure.OutOfOrderSequence.class),
            Map.entry("duplicate-too-old", Failure.DuplicateTooOld.class),
            Map.entry("no-leader", Failure.NoLeader.class),
            Map.entry("outcome-unknown", Failure.OutcomeUnknown.class),
            Map.entry("overloaded", Failure.Overloaded.class),
            Map.entry("controller-unavailable", Failure.ControllerUnavailable.class),
            Map.entry("broker-not-ready", Failure.BrokerNotReady.class),
            Map.entry("disk-full", Failure.DiskFull.class),
            Map.entry("not-enough-replicas", Failure.NotEnoughReplicas.class),
            Map.entry("replica-failed", Failure.ReplicaFailed.class),
            Map.entry("request-timed-out", Failure.DeadlinePassed.class),
            Map.entry("unknown-group", Failure.UnknownGroup.class),
            Map.entry("unknown-member", Failure.UnknownMember.class),
            Map.entry("fenced-member-epoch", Failure.FencedMemberEpoch.class),
            Map.entry("instance-id-in-use", Failure.InstanceIdInUse.class),
            Map.entry("group-not-empty", Failure.GroupNotEmpty.class),
            Map.entry("partition-not-owned", Failure.PartitionNotOwned.class),
            Map.entry("offset-beyond-log-end", Failure.OffsetBeyondLogEnd.class),
            Map.entry("coordinator-unavailable", Failure.CoordinatorUnavailable.class),
            Map.entry("group-full", Failure.GroupFull.class),
            Map.entry("too-many-groups", Failure.TooManyGroups.class),
            Map.entry("internal-error", Failure.InternalFault.class));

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
        registerTypes(builder, Fact.class, FACTS);
        registerTypes(builder, GroupCommand.class, COMMAND_TYPES);
        registerTypes(builder, GroupReply.class, REPLY_TYPES);
        registerTypes(builder, Failure.class, ERROR_TYPES);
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

    static Bytes encode(Fact fact) {
        return Bytes.wrap(bytes(fact, Fact.class));
    }

    /**
     * Decodes a coordinator record.
     *
     * @throws IllegalArgumentException if the input is not a record that this version knows
     */
    static Fact decodeFact(Bytes bytes) {
        return decode(bytes.unsafeArray(), bytes.unsafeOffset(), bytes.size(), Fact.class);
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
                    "cannot decode group message: " + new String(array, offset, Math.min(size, 200), StandardCharsets.UTF_8), e);
        }
    }
}
