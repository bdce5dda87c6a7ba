package io.millrace.api.group;

import static io.millrace.api.group.GroupRequestValidator.check;
import static io.millrace.api.group.GroupRequestValidator.checkGroup;
import static io.millrace.api.group.GroupRequestValidator.checkGroupOrEmpty;
import static io.millrace.api.group.GroupRequestValidator.checkOptional;

import io.millrace.api.metadata.LeaderHints;
import io.millrace.api.metadata.TopicLookup;
import io.millrace.api.request.AccessControl;
import io.millrace.api.request.RequestContext;
import io.millrace.api.request.RequestTimeouts;
import io.millrace.controller.metadata.BrokerRegistration;
import io.millrace.coordinator.classic.ClassicCommand;
import io.millrace.coordinator.classic.ClassicError;
import io.millrace.coordinator.classic.ClassicGroupMetadata;
import io.millrace.coordinator.classic.ClassicMember;
import io.millrace.coordinator.classic.ClassicReply;
import io.millrace.coordinator.group.GroupCoordinatorClient;
import io.millrace.coordinator.group.classic.ClassicGroups;
import io.millrace.coordinator.group.classic.ConsumerProtocol;
import io.millrace.coordinator.group.state.GroupCommand;
import io.millrace.coordinator.group.state.GroupReply;
import io.millrace.coordinator.group.state.MemberSettings;
import io.millrace.node.capacity.Owner;
import io.millrace.node.config.BrokerSettings;
import io.millrace.node.error.ApiError;
import io.millrace.protocol.Bytes;
import io.millrace.protocol.security.Operation;
import io.millrace.protocol.security.Resource;
import java.util.ArrayList;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.UUID;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.CompletionStage;

/**
 * The operations of the classic group protocol, and the discovery and description of groups for clients that connect
 * to the coordinators themselves. A broker that is not the coordinator forwards the request. Thread-safe.
 */
public final class ClassicGroupApi {
    private static final int PROTOCOLS_MAX = 32;
    private static final int MEMBERS_MAX = 2_000;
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
        STABLE
    }

    /** @param phase present for a classic group */
    public record GroupOverview(
            String group, String protocolType, AssignmentState state, Optional<ClassicGroupMetadata.Phase> phase) {}

    private final AccessControl access;
    private final GroupAccess groupAccess;
    private final TopicLookup topics;
    private final GroupCoordinatorClient groups;
    private final LeaderHints leaders;
    private final RequestTimeouts timeouts;
    private final BrokerSettings.KafkaConsumers settings;

    public ClassicGroupApi(
            AccessControl access,
            TopicLookup topics,
            GroupCoordinatorClient groups,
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

    /** Returns the group's coordinator. The first call in a cluster creates the topic {@code __groups}. */
    public CompletionStage<CoordinatorAddress> findCoordinator(String group, RequestContext context) {
        access.require(context, Operation.DESCRIBE, Resource.group(group));
        return coordinator(group, context);
    }

    private CompletionStage<CoordinatorAddress> coordinator(String group, RequestContext context) {
        return groups.locate(group, timeouts.timeoutMillis(context)).thenApply(partition -> leaders.advertisedLeader(
                        partition)
                .flatMap(leader -> topics.metadata().broker(leader.broker().getAsInt()))
                .flatMap(broker -> CoordinatorAddress.of(broker, context))
                .orElseThrow(() -> new ApiError.CoordinatorUnavailable(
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

    /** Sends a member's request to the coordinator. The response to a join or sync may take minutes. */
    public CompletionStage<ClassicReply> send(String group, ClassicCommand command, RequestContext context) {
        access.require(context, Operation.READ, Resource.group(group));
        checkGroup(group);
        ClassicError invalid = validate(command);
        if (invalid != ClassicError.NONE) {
            return CompletableFuture.completedFuture(new ClassicReply.Status(invalid));
        }
        Owner caller = command instanceof ClassicCommand.Leave ? groupAccess.remover(context) : access.owner(context);
        long holdMillis = holdMillis(command);
        long timeoutMillis = holdMillis * 10 / 9 + timeouts.timeoutMillis(context);
        // Without a coordinator the request fails now. Otherwise it would wait for one until its long deadline.
        return coordinator(group, context)
                .thenCompose(known -> groups.as(caller)
                        .ask(
                                group,
                                new GroupCommand.Classic(group, command),
                                GroupReply.Classic.class,
                                holdMillis,
                                timeoutMillis))
                .thenApply(response -> {
                    access.require(context, Operation.READ, Resource.group(group)); // the rights may have changed
                    return response.reply();
                });
    }

    private static long holdMillis(ClassicCommand command) {
        if (command instanceof ClassicCommand.Join join) {
            return Math.min(HOLD_MILLIS_MAX, join.member().rebalanceTimeoutMillis() + HOLD_MARGIN_MILLIS);
        }
        return command instanceof ClassicCommand.Sync ? HOLD_MILLIS_MAX : 0;
    }

    /** Checks the fields, and that the command fits into a message between brokers. */
    private ClassicError validate(ClassicCommand command) {
        if (command instanceof ClassicCommand.Join join) {
            ClassicMember member = join.member();
            validate(new ClassicCommand.Identity(member.id(), member.instanceId()));
            checkOptional("protocol_type", join.protocolType());
            check(
                    member.protocols().size() <= PROTOCOLS_MAX,
                    "protocols",
                    "must have at most " + PROTOCOLS_MAX + " entries");
            member.protocols().forEach(protocol -> checkOptional("protocols.name", protocol.name()));
            if (member.sessionTimeoutMillis()
                            < settings.classicSessionTimeoutMin().toMillis()
                    || member.sessionTimeoutMillis()
                            > settings.classicSessionTimeoutMax().toMillis()) {
                return ClassicError.INVALID_SESSION_TIMEOUT;
            }
            check(member.rebalanceTimeoutMillis() > 0, "rebalance_timeout_millis", "must be positive");
            checkBytes("the member's metadata", member.sizeBytes(), ClassicGroups.GROUP_METADATA_BYTES_MAX);
        } else if (command instanceof ClassicCommand.Sync sync) {
            validate(sync.sender());
            checkOptional("protocol_type", sync.protocolType());
            checkOptional("protocol_name", sync.protocol());
            check(
                    sync.assignments().size() <= MEMBERS_MAX,
                    "assignments",
                    "must have at most " + MEMBERS_MAX + " entries");
            sync.assignments().keySet().forEach(id -> checkOptional("assignments.member_id", id));
            checkBytes(
                    "the group's assignment",
                    sync.assignments().values().stream().mapToLong(Bytes::size).sum(),
                    ClassicGroups.GROUP_ASSIGNMENT_BYTES_MAX);
        } else if (command instanceof ClassicCommand.Heartbeat heartbeat) {
            validate(heartbeat.sender());
        } else if (command instanceof ClassicCommand.Leave leave) {
            check(leave.members().size() <= MEMBERS_MAX, "members", "must have at most " + MEMBERS_MAX + " entries");
            leave.members().forEach(ClassicGroupApi::validate);
        }
        return ClassicError.NONE;
    }

    static void validate(ClassicCommand.Identity identity) {
        checkOptional("member_id", identity.memberId());
        checkOptional("instance_id", identity.instanceId());
    }

    static void checkBytes(String what, long bytes, long limitBytes) {
        if (bytes > limitBytes) {
            throw new ApiError.MessageTooLarge(what, bytes, limitBytes).asException();
        }
    }

    /** Returns the groups that this broker coordinates. DESCRIBE on the cluster shows all of them, as in Kafka. */
    public CompletionStage<List<GroupOverview>> listLocal(RequestContext context) {
        boolean seesAll = access.allows(context, Operation.DESCRIBE, Resource.CLUSTER);
        return groups.list(leaders::isLedHere, timeouts.timeoutMillis(context))
                .thenApply(coordinators -> coordinators.stream()
                        .flatMap(coordinator -> coordinator.groups().stream())
                        .filter(group ->
                                seesAll || access.allows(context, Operation.DESCRIBE, Resource.group(group.group())))
                        .map(group -> new GroupOverview(
                                group.group(),
                                group.classic()
                                        .map(GroupReply.ClassicSummary::protocolType)
                                        .orElse(ConsumerProtocol.PROTOCOL_TYPE),
                                AssignmentState.valueOf(group.state().name()),
                                group.classic().map(GroupReply.ClassicSummary::phase)))
                        .toList());
    }

    /** Describes a classic or native group. As in Kafka, a group with KIP-848 members is unknown. */
    public CompletionStage<ClassicGroupMetadata> describe(String group, RequestContext context) {
        access.require(context, Operation.DESCRIBE, Resource.group(group));
        checkGroupOrEmpty(group);
        return groups.ask(
                        group,
                        new GroupCommand.DescribeClassic(group),
                        GroupReply.class,
                        timeouts.timeoutMillis(context))
                .thenApply(reply -> {
                    if (reply instanceof GroupReply.Described described) {
                        if (described.usesConsumerProtocol()) {
                            throw new ApiError.UnknownGroup(group).asException();
                        }
                        groupAccess.requireDescription(context, described);
                        return asClassic(described);
                    }
                    return ((GroupReply.ClassicDescribed) reply).metadata();
                });
    }

    private static ClassicGroupMetadata asClassic(GroupReply.Described group) {
        List<ClassicMember> members = new ArrayList<>();
        Map<String, Bytes> assignments = new HashMap<>();
        group.members().forEach((id, member) -> {
            MemberSettings settings = member.settings();
            members.add(new ClassicMember(
                    id,
                    settings.instanceId(),
                    "",
                    "",
                    (int) settings.sessionTimeoutMillis(),
                    (int) settings.rebalanceTimeoutMillis(),
                    List.of(new ClassicMember.Protocol(
                            group.assignor(), ConsumerProtocol.writeSubscription(settings.topics()))),
                    Owner.NONE));
            assignments.put(
                    id,
                    ConsumerProtocol.writeAssignment(
                            GroupConversions.partitions(member.ownedSince().keySet(), group.topicNames()).stream()
                                    .map(owned -> new ConsumerProtocol.AssignedTopic(
                                            owned.getTopic(), owned.getPartitionsList()))
                                    .toList()));
        });
        ClassicGroupMetadata.Phase phase =
                switch (group.state()) {
                    case EMPTY -> ClassicGroupMetadata.Phase.EMPTY;
                    case REBALANCING -> ClassicGroupMetadata.Phase.COMPLETING_REBALANCE;
                    case STABLE -> ClassicGroupMetadata.Phase.STABLE;
                };
        return new ClassicGroupMetadata(
                (int) group.epoch(), phase, ConsumerProtocol.PROTOCOL_TYPE, group.assignor(), "", members, assignments);
    }
}
