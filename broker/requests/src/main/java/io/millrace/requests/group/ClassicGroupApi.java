package io.millrace.requests.group;

import static io.millrace.requests.group.GroupRequestValidator.check;
import static io.millrace.requests.group.GroupRequestValidator.checkEntries;
import static io.millrace.requests.group.GroupRequestValidator.checkGroup;
import static io.millrace.requests.group.GroupRequestValidator.checkGroupOrEmpty;
import static io.millrace.requests.group.GroupRequestValidator.checkOptional;

import io.millrace.controller.metadata.BrokerRegistration;
import io.millrace.coordinator.classic.ClassicCommand;
import io.millrace.coordinator.classic.ClassicError;
import io.millrace.coordinator.classic.ClassicGroupMetadata;
import io.millrace.coordinator.classic.ClassicMember;
import io.millrace.coordinator.classic.ClassicMessages;
import io.millrace.coordinator.classic.ClassicReply;
import io.millrace.coordinator.format.GroupCommand;
import io.millrace.coordinator.format.GroupReply;
import io.millrace.coordinator.format.StoredMember;
import io.millrace.coordinator.group.GroupCoordinatorClient;
import io.millrace.coordinator.group.classic.ClassicGroups;
import io.millrace.coordinator.group.classic.ConsumerProtocol;
import io.millrace.coordinator.group.state.ConsumerGroup;
import io.millrace.coordinator.group.state.GroupMessages;
import io.millrace.coordinator.group.state.Member;
import io.millrace.errors.GroupError;
import io.millrace.errors.RecordError;
import io.millrace.errors.RequestError;
import io.millrace.node.capacity.Owner;
import io.millrace.node.capacity.PerOwner;
import io.millrace.node.config.BrokerSettings;
import io.millrace.protocol.PartitionKey;
import io.millrace.protocol.security.Operation;
import io.millrace.protocol.security.Resource;
import io.millrace.protocol.v1.GroupState;
import io.millrace.requests.metadata.LeaderHints;
import io.millrace.requests.metadata.TopicLookup;
import io.millrace.requests.request.AccessControl;
import io.millrace.requests.request.RequestContext;
import io.millrace.requests.request.RequestTimeouts;
import java.util.List;
import java.util.Optional;
import java.util.Set;
import java.util.UUID;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.CompletionStage;

/**
 * The operations of the classic group protocol, and the discovery and description of groups for clients that connect to
 * the coordinators themselves. A broker that is not the coordinator forwards the request. Thread-safe.
 *
 * <p>Any operation can fail with {@code NOT_AUTHORIZED}, {@code SESSION_EXPIRED} or {@code BROKER_NOT_READY}. A
 * malformed field causes {@code INVALID_REQUEST}. A request to a coordinator can fail with
 * {@code COORDINATOR_UNAVAILABLE}, {@code OVERLOADED} or {@code REQUEST_TIMED_OUT}, and a change also with
 * {@code OUTCOME_UNKNOWN} or {@code DISK_FULL}.
 */
public final class ClassicGroupApi {
    private static final int PROTOCOLS_MAX = 32;
    private static final int MEMBERS_MAX = 20_000;
    private static final int ID_PREFIX_LENGTH_MAX = 200;
    /** The limit on how long a join or sync is held. The member then gets REBALANCE_IN_PROGRESS, and joins again. */
    private static final long HOLD_MILLIS_MAX = 86_400_000;
    /** The time by which a join outlasts the rebalance timeout. Kafka's Java client allows 5 seconds. */
    private static final long HOLD_MARGIN_MILLIS = 3_000;

    public record CoordinatorAddress(int broker, String host, int port) {
        /** Returns empty if the broker lacks the caller's listener. */
        public static Optional<CoordinatorAddress> of(BrokerRegistration broker, RequestContext caller) {
            return broker.endpoint(caller.listener())
                    .map(address -> new CoordinatorAddress(broker.brokerId(), address.host(), address.port()));
        }
    }

    /** The state of a group with server-side assignment. */
    public enum AssignmentState {
        EMPTY,
        REBALANCING,
        STABLE;

        public static AssignmentState of(GroupState state) {
            return switch (state) {
                case GROUP_STATE_EMPTY -> EMPTY;
                case GROUP_STATE_STABLE -> STABLE;
                case GROUP_STATE_REBALANCING, GROUP_STATE_UNSPECIFIED, UNRECOGNIZED -> REBALANCING;
            };
        }
    }

    /** @param phase present for a classic group */
    public record GroupOverview(
            String group, String protocolType, AssignmentState state, Optional<ClassicGroupMetadata.Phase> phase) {}

    private final AccessControl access;
    private final GroupAccess groupAccess;
    private final TopicLookup topics;
    private final PerOwner<GroupCoordinatorClient> groups;
    private final LeaderHints leaders;
    private final RequestTimeouts timeouts;
    private final BrokerSettings.KafkaConsumers settings;

    public ClassicGroupApi(
            AccessControl access,
            TopicLookup topics,
            PerOwner<GroupCoordinatorClient> groups,
            LeaderHints leaders,
            RequestTimeouts timeouts,
            BrokerSettings.KafkaConsumers settings) {
        this.access = access;
        this.groupAccess = new GroupAccess(access);
        this.topics = topics;
        this.groups = groups;
        this.leaders = leaders;
        this.timeouts = timeouts;
        this.settings = settings;
    }

    /**
     * Returns the group's coordinator. The first call in a cluster creates the topic {@code __groups}. Requires
     * {@code DESCRIBE} on the group. Fails with {@code COORDINATOR_UNAVAILABLE} also if the coordinator lacks the
     * caller's listener.
     */
    public CompletionStage<CoordinatorAddress> findCoordinator(String group, RequestContext context) {
        access.require(context, Operation.DESCRIBE, Resource.group(group));
        return coordinator(group, context);
    }

    private CompletionStage<CoordinatorAddress> coordinator(String group, RequestContext context) {
        var located = groups.as(access.owner(context)).locate(group, timeouts.timeoutMillis(context));
        return located.thenApply(partition -> leaders.advertisedLeader(partition)
                .flatMap(leader -> topics.metadata().broker(leader.broker().getAsInt()))
                .flatMap(broker -> CoordinatorAddress.of(broker, context))
                .orElseThrow(() -> new RequestError.CoordinatorUnavailable(
                                "the group's coordinator is being elected, is loading or lacks this listener")
                        .asException()));
    }

    /** Returns a unique id for a new member. It starts with the printable part of the instance id or client id. */
    public static String newMemberId(String name) {
        return printable(name) + "-" + UUID.randomUUID();
    }

    /** Returns a client's text without unusual characters, and short enough to be stored with a member. */
    public static String printable(String text) {
        StringBuilder printable = new StringBuilder();
        text.codePoints()
                .filter(c -> Character.isBmpCodePoint(c) && !Character.isISOControl(c))
                .limit(ID_PREFIX_LENGTH_MAX)
                .forEach(printable::appendCodePoint);
        return printable.toString();
    }

    /**
     * Sends a member's request to the coordinator. The response to a join or sync may take minutes. Requires
     * {@code READ} on the group.
     *
     * <p>The errors of the classic protocol, such as a rebalance in progress, are part of the reply. The call itself
     * fails with {@code TOO_MANY_GROUPS}, {@code MESSAGE_TOO_LARGE} for too much metadata or too large an assignment,
     * {@code POLICY_VIOLATION} above the fair share, or {@code NOT_AUTHORIZED} if the member belongs to another principal.
     */
    public CompletionStage<ClassicReply> send(String group, ClassicCommand command, RequestContext context) {
        access.require(context, Operation.READ, Resource.group(group));
        checkGroup(group);
        ClassicError invalid = validate(command);
        if (invalid != ClassicError.NONE) {
            return CompletableFuture.completedFuture(ClassicMessages.status(invalid));
        }
        Owner caller = command.hasLeave() ? groupAccess.remover(context) : access.owner(context);
        long holdMillis = holdMillis(command);
        long timeoutMillis = holdMillis * 10 / 9 + timeouts.timeoutMillis(context);
        GroupCommand request = GroupCommand.newBuilder()
                .setClassic(GroupCommand.Classic.newBuilder().setGroup(group).setCommand(command))
                .build();
        // Without a coordinator the request fails now. Otherwise it would wait for one until its long deadline.
        return coordinator(group, context)
                .thenCompose(known -> groups.as(caller).ask(request, holdMillis, timeoutMillis))
                .thenApply(response -> {
                    access.require(context, Operation.READ, Resource.group(group)); // the rights may have changed
                    return response.getClassic();
                });
    }

    private static long holdMillis(ClassicCommand command) {
        return switch (command.getTypeCase()) {
            case JOIN ->
                Math.min(
                        HOLD_MILLIS_MAX,
                        command.getJoin().getMember().getRebalanceTimeoutMillis() + HOLD_MARGIN_MILLIS);
            case SYNC -> HOLD_MILLIS_MAX;
            case HEARTBEAT, LEAVE, TYPE_NOT_SET -> 0;
        };
    }

    /** Checks the fields, and that the command fits into a message between brokers. */
    private ClassicError validate(ClassicCommand command) {
        switch (command.getTypeCase()) {
            case JOIN -> {
                ClassicCommand.Join join = command.getJoin();
                ClassicMember member = join.getMember();
                validate(ClassicMessages.identity(member.getId(), member.getInstanceId()));
                checkOptional("protocol_type", join.getProtocolType());
                checkEntries("protocols", member.getProtocolsCount(), PROTOCOLS_MAX);
                member.getProtocolsList().forEach(protocol -> checkOptional("protocols.name", protocol.getName()));
                long sessionMillis = member.getSessionTimeoutMillis();
                if (sessionMillis < settings.classicSessionTimeoutMin().toMillis()
                        || sessionMillis > settings.classicSessionTimeoutMax().toMillis()) {
                    return ClassicError.INVALID_SESSION_TIMEOUT;
                }
                check(member.getRebalanceTimeoutMillis() > 0, "rebalance_timeout_millis", "must be positive");
                checkBytes(
                        "the member's metadata",
                        ClassicMessages.sizeBytes(member),
                        ClassicGroups.GROUP_METADATA_BYTES_MAX);
            }
            case SYNC -> {
                ClassicCommand.Sync sync = command.getSync();
                validate(sync.getSender());
                checkOptional("protocol_type", sync.getProtocolType());
                checkOptional("protocol_name", sync.getProtocol());
                checkEntries("assignments", sync.getAssignmentsCount(), MEMBERS_MAX);
                sync.getAssignmentsMap().keySet().forEach(id -> checkOptional("assignments.member_id", id));
                checkBytes(
                        "the group's assignment",
                        ClassicMessages.assignmentBytes(sync),
                        ClassicGroups.GROUP_ASSIGNMENT_BYTES_MAX);
            }
            case HEARTBEAT -> validate(command.getHeartbeat().getSender());
            case LEAVE -> {
                ClassicCommand.Leave leave = command.getLeave();
                checkEntries("members", leave.getMembersCount(), MEMBERS_MAX);
                leave.getMembersList().forEach(ClassicGroupApi::validate);
            }
            case TYPE_NOT_SET -> throw new IllegalArgumentException("the command has no type");
        }
        return ClassicError.NONE;
    }

    static void validate(ClassicCommand.Identity identity) {
        checkOptional("member_id", identity.getMemberId());
        checkOptional("instance_id", identity.getInstanceId());
    }

    static void checkBytes(String what, long bytes, long limitBytes) {
        if (bytes > limitBytes) {
            throw new RecordError.MessageTooLarge(what, bytes, limitBytes).asException();
        }
    }

    /**
     * Lists the groups that this broker coordinates and on which the caller has {@code DESCRIBE}. As in Kafka,
     * {@code DESCRIBE} on the cluster shows all of them.
     */
    public CompletionStage<List<GroupOverview>> listLocal(RequestContext context) {
        boolean seesAll = access.allows(context, Operation.DESCRIBE, Resource.CLUSTER);
        var listed = groups.as(access.owner(context)).list(leaders::isLedHere, timeouts.timeoutMillis(context));
        return listed.thenApply(all -> all.stream()
                .map(ClassicGroupApi::overview)
                .filter(it -> seesAll || access.allows(context, Operation.DESCRIBE, Resource.group(it.group())))
                .toList());
    }

    private static GroupOverview overview(GroupReply.Summary group) {
        return new GroupOverview(
                group.getSummary().getGroup(),
                group.hasClassic() ? group.getClassic().getProtocolType() : ConsumerProtocol.PROTOCOL_TYPE,
                AssignmentState.of(group.getSummary().getState()),
                group.hasClassic() ? Optional.of(group.getClassic().getPhase()) : Optional.empty());
    }

    /**
     * Describes a classic or Millrace group. Requires {@code DESCRIBE} on the group, and for a Millrace group also on
     * its topics. Fails with {@code UNKNOWN_GROUP} if the group does not exist or, as in Kafka, if it has KIP-848
     * members.
     */
    public CompletionStage<ClassicGroupMetadata> describe(String group, RequestContext context) {
        access.require(context, Operation.DESCRIBE, Resource.group(group));
        checkGroupOrEmpty(group);
        return groups.as(access.owner(context))
                .ask(GroupCommand.newBuilder().setDescribeClassic(group).build(), timeouts.timeoutMillis(context))
                .thenApply(reply -> {
                    if (reply.hasClassicDescribed()) {
                        return reply.getClassicDescribed();
                    } else if (reply.getDescribed().getProtocol().equals(ConsumerGroup.CONSUMER_PROTOCOL)) {
                        throw new GroupError.UnknownGroup(group).asException();
                    }
                    groupAccess.requireDescription(context, reply.getDescribed());
                    return asClassic(reply.getDescribed());
                });
    }

    private static ClassicGroupMetadata asClassic(GroupReply.Described group) {
        ClassicGroupMetadata.Phase phase = switch (AssignmentState.of(group.getState())) {
            case EMPTY -> ClassicGroupMetadata.Phase.EMPTY;
            case REBALANCING -> ClassicGroupMetadata.Phase.COMPLETING_REBALANCE;
            case STABLE -> ClassicGroupMetadata.Phase.STABLE;
        };
        ClassicGroupMetadata.Builder classic = ClassicGroupMetadata.newBuilder()
                .setGeneration((int) group.getEpoch())
                .setPhase(phase)
                .setProtocolType(ConsumerProtocol.PROTOCOL_TYPE)
                .setProtocol(group.getAssignor());
        for (StoredMember member : group.getMembersList()) {
            Member decoded = Member.of(member);
            Set<PartitionKey> owned = decoded.ownedSince().keySet();
            var assignment = GroupMessages.byTopic(owned, group.getTopicNamesMap()).stream()
                    .map(topic -> new ConsumerProtocol.AssignedTopic(topic.getTopic(), topic.getPartitionsList()))
                    .toList();
            classic.addMembersBuilder()
                    .setId(member.getMemberId())
                    .setClientId(decoded.clientId())
                    .setClientHost(decoded.clientHost().isEmpty() ? "" : "/" + decoded.clientHost())
                    .setInstanceId(member.getInstanceId())
                    .setAssignment(ConsumerProtocol.writeAssignment(assignment))
                    .addProtocols(ClassicMember.Protocol.newBuilder()
                            .setName(group.getAssignor())
                            .setMetadata(ConsumerProtocol.writeSubscription(member.getTopicsList())));
        }
        return classic.build();
    }
}
