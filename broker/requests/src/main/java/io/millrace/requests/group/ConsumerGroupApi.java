package io.millrace.requests.group;

import static io.millrace.requests.group.GroupRequestValidator.check;
import static io.millrace.requests.group.GroupRequestValidator.checkGroup;
import static io.millrace.requests.group.GroupRequestValidator.checkName;
import static io.millrace.requests.group.GroupRequestValidator.checkOptional;

import io.millrace.coordinator.format.GroupCommand;
import io.millrace.coordinator.format.GroupReply;
import io.millrace.coordinator.format.StoredConsumerTimeouts;
import io.millrace.coordinator.group.GroupCoordinatorClient;
import io.millrace.coordinator.group.assign.AssignorRegistry;
import io.millrace.coordinator.group.state.GroupMessages;
import io.millrace.coordinator.group.state.Member;
import io.millrace.node.capacity.PerOwner;
import io.millrace.node.config.BrokerSettings;
import io.millrace.protocol.PartitionKey;
import io.millrace.protocol.security.Operation;
import io.millrace.protocol.security.Resource;
import io.millrace.protocol.v1.GroupState;
import io.millrace.protocol.v1.HeartbeatResponse;
import io.millrace.protocol.v1.TopicPartitions;
import io.millrace.requests.request.AccessControl;
import io.millrace.requests.request.RequestContext;
import io.millrace.requests.request.RequestTimeouts;
import java.time.Duration;
import java.util.Collections;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.Set;
import java.util.TreeSet;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.CompletionStage;
import java.util.concurrent.TimeUnit;

/**
 * The operations of Kafka's consumer protocol (KIP-848), in which the broker sets the timeouts and a heartbeat contains
 * only what has changed. Thread-safe.
 *
 * <p>Any method can fail with {@code NOT_AUTHORIZED}, {@code SESSION_EXPIRED} or {@code BROKER_NOT_READY}. A malformed
 * field causes {@code INVALID_REQUEST}. A request to a coordinator can fail with {@code COORDINATOR_UNAVAILABLE},
 * {@code OVERLOADED} or {@code REQUEST_TIMED_OUT}, and a change also with {@code OUTCOME_UNKNOWN} or {@code DISK_FULL}.
 */
public final class ConsumerGroupApi {
    /** The field that an {@code INVALID_REQUEST} error names if the group's members use another protocol. */
    public static final String PROTOCOL_FIELD = GroupMessages.PROTOCOL_FIELD;

    public static final String SESSION_TIMEOUT = "consumer.session.timeout.ms";
    public static final String HEARTBEAT_INTERVAL = "consumer.heartbeat.interval.ms";

    private static final Duration TIMEOUT = Duration.ofSeconds(10);
    private static final long WAITING_CHECK_MILLIS = 100;
    private static final int CLIENT_ID_LENGTH_MAX = 255;
    /** Keeps a heartbeat well within an inter-broker frame. */
    private static final int OWNED_MAX = 100_000;
    /** Kafka's name for the sticky assignor. */
    private static final String UNIFORM = "uniform";

    /**
     * A heartbeat. An absent value has not changed since the member's last heartbeat.
     *
     * @param epoch 0 to join
     * @param instanceId empty for a dynamic member, or if unchanged
     * @param owned the partition numbers by topic id
     * @param shortInterval whether the client is known to wait longer for a response than the heartbeat interval
     */
    public record Heartbeat(
            String group,
            String memberId,
            int epoch,
            String clientId,
            String instanceId,
            Optional<String> rack,
            Optional<Long> rebalanceTimeoutMillis,
            Optional<List<String>> topics,
            Optional<String> pattern,
            Optional<String> assignor,
            Optional<Map<Long, List<Integer>>> owned,
            boolean shortInterval) {}

    /** The response to a heartbeat. The assignment is absent if the member knows it. */
    public record Renewal(int epoch, int heartbeatIntervalMillis, Optional<List<TopicPartitions>> assignment) {}

    /** A group with server-side assignment, whether its members are Kafka consumers or Millrace ones. */
    public record ConsumerGroupState(int epoch, boolean stable, String assignor, List<MemberState> members) {}

    /** A member. Strings that are not set are empty, and so is the name of a deleted topic. */
    public record MemberState(
            String memberId,
            int epoch,
            boolean classic,
            boolean temporarilyLeft,
            String instanceId,
            String rack,
            String clientId,
            String clientHost,
            List<String> topics,
            String pattern,
            List<TopicPartitions> assignment,
            List<TopicPartitions> target) {}

    /** A timeout of one group. The override is 0 if the group uses the broker's setting. */
    public record TimeoutSetting(String name, long overrideMillis, long defaultMillis) {}

    private final AccessControl access;
    private final GroupAccess groupAccess;
    private final PerOwner<GroupCoordinatorClient> groups;
    private final RequestTimeouts timeouts;
    private final BrokerSettings.KafkaConsumers settings;

    public ConsumerGroupApi(
            AccessControl access,
            PerOwner<GroupCoordinatorClient> groups,
            RequestTimeouts timeouts,
            BrokerSettings.KafkaConsumers settings) {
        this.access = access;
        this.groupAccess = new GroupAccess(access);
        this.groups = groups;
        this.timeouts = timeouts;
        this.settings = settings;
    }

    /**
     * Joins a group with epoch 0, or renews a member's session and advances its assignment. Requires {@code READ} on
     * the group, and {@code DESCRIBE} on the subscribed and assigned topics.
     *
     * <p>Fails with {@code UNKNOWN_MEMBER}, {@code FENCED_MEMBER_EPOCH}, {@code INSTANCE_ID_IN_USE},
     * {@code GROUP_FULL}, {@code TOO_MANY_GROUPS}, or {@code POLICY_VIOLATION} if the member exceeds its principal's
     * fair share. An unknown assignor, an invalid pattern and a group with an incompatible protocol cause
     * {@code INVALID_REQUEST}.
     */
    public CompletionStage<Renewal> heartbeat(Heartbeat request, RequestContext context) {
        access.require(context, Operation.READ, Resource.group(request.group()));
        access.requireTopics(context, Operation.DESCRIBE, request.topics().orElse(List.of()).stream());
        validate(request);
        String clientId = request.clientId();
        var heartbeat = GroupCommand.ConsumerHeartbeat.newBuilder()
                .setGroup(request.group())
                .setMemberId(request.memberId())
                .setEpoch(request.epoch())
                .setClientId(clientId.substring(0, Math.min(clientId.length(), CLIENT_ID_LENGTH_MAX)))
                .setClient(GroupConversions.subscriber(context).toStored())
                .setSessionTimeoutMillis(settings.sessionTimeout().toMillis())
                .setInstanceId(request.instanceId());
        request.rack().ifPresent(heartbeat::setRack);
        request.rebalanceTimeoutMillis().ifPresent(millis -> heartbeat.setRebalanceTimeoutMillis(Math.max(0, millis)));
        request.topics()
                .ifPresent(topics -> heartbeat
                        .getTopicsBuilder()
                        .addAllNames(new TreeSet<>(GroupRequestValidator.subscribable(topics))));
        request.pattern().ifPresent(heartbeat::setPattern);
        request.assignor()
                .ifPresent(name -> heartbeat.setAssignor(name.equals(UNIFORM) ? AssignorRegistry.STICKY : name));
        request.owned()
                .ifPresent(owned ->
                        heartbeat.getOwnedBuilder().addAllPartitions(GroupMessages.refs(partitionKeys(owned))));
        long startNanos = System.nanoTime();
        return send(heartbeat.build(), context)
                .thenCompose(reply -> request.epoch() == 0 && !request.shortInterval()
                        ? awaitPartitions(heartbeat, reply, startNanos, context)
                        : CompletableFuture.completedFuture(reply))
                .thenApply(reply -> {
                    HeartbeatResponse current = reply.getCurrent();
                    groupAccess.requireAssignedTopics(context, Operation.DESCRIBE, current);
                    return new Renewal(
                            Math.toIntExact(current.getMemberEpoch()),
                            intervalMillis(reply, request.shortInterval()),
                            reply.getMustBeSent() || request.epoch() == 0
                                    ? Optional.of(current.getAssignmentList())
                                    : Optional.empty());
                });
    }

    private CompletionStage<GroupReply.ConsumerAssigned> send(
            GroupCommand.ConsumerHeartbeat heartbeat, RequestContext context) {
        return groups.as(access.owner(context))
                .ask(GroupCommand.newBuilder().setConsumerHeartbeat(heartbeat).build(), timeout(context))
                .thenApply(GroupReply::getConsumerAssigned);
    }

    /**
     * Delays the response to a join for up to half of the interval, and sends the member's next heartbeats meanwhile.
     * The member then gets its partitions as soon as they are released. It has no commits that the delay could block.
     */
    private CompletionStage<GroupReply.ConsumerAssigned> awaitPartitions(
            GroupCommand.ConsumerHeartbeat.Builder heartbeat,
            GroupReply.ConsumerAssigned reply,
            long startNanos,
            RequestContext context) {
        long waitedMillis = TimeUnit.NANOSECONDS.toMillis(System.nanoTime() - startNanos);
        if (!reply.getWaiting() || waitedMillis + WAITING_CHECK_MILLIS > intervalMillis(reply, false) / 2) {
            return CompletableFuture.completedFuture(reply);
        }
        heartbeat.setEpoch(reply.getCurrent().getMemberEpoch()).clearTopics().clearRebalanceTimeoutMillis();
        return CompletableFuture.runAsync(
                        () -> {},
                        CompletableFuture.delayedExecutor(WAITING_CHECK_MILLIS, TimeUnit.MILLISECONDS, Runnable::run))
                .thenCompose(due -> send(heartbeat.build(), context))
                .thenCompose(next -> awaitPartitions(heartbeat, next, startNanos, context));
    }

    private int intervalMillis(GroupReply.ConsumerAssigned reply, boolean shortInterval) {
        long millis = GroupMessages.effectiveTimeouts(reply.getOverrides(), defaults())
                .getHeartbeatMillis();
        return (int)
                (shortInterval && reply.getOverrides().getHeartbeatMillis() == 0
                        ? Math.min(millis, settings.shortHeartbeatInterval().toMillis())
                        : millis);
    }

    /** Returns the groups that override a timeout. Requires {@code DESCRIBE_CONFIGS} on the cluster. */
    public CompletionStage<List<String>> listConfigured(RequestContext context) {
        access.require(context, Operation.DESCRIBE_CONFIGS, Resource.CLUSTER);
        var listed = groups.as(access.owner(context)).list(any -> true, timeout(context));
        return listed.thenApply(all -> all.stream()
                .filter(GroupReply.Summary::getConfigured)
                .map(group -> group.getSummary().getGroup())
                .toList());
    }

    private static void validate(Heartbeat request) {
        checkGroup(request.group());
        checkName("member_id", request.memberId());
        check(request.epoch() >= 0, "member_epoch", "must not be negative");
        checkOptional("instance_id", request.instanceId());
        request.rack().ifPresent(rack -> checkName("rack", rack));
        request.assignor().ifPresent(assignor -> checkName("assignor", assignor));
        request.pattern().ifPresent(GroupRequestValidator::checkPattern);

        int owned = request.owned().orElse(Map.of()).values().stream()
                .mapToInt(List::size)
                .sum();
        check(owned <= OWNED_MAX, "owned", "must have at most " + OWNED_MAX + " partitions");
        if (request.epoch() == 0) {
            check(request.rebalanceTimeoutMillis().isPresent(), "rebalance_timeout", "is required when joining");
            check(request.topics().isPresent() || request.pattern().isPresent(), "topics", "are required when joining");
            check(request.owned().isPresent() && owned == 0, "owned", "must be empty when joining");
        }
    }

    /**
     * Removes a member. Succeeds if the member is unknown. Requires {@code READ} on the group. Fails with
     * {@code UNKNOWN_MEMBER} if the member belongs to another principal.
     *
     * @param temporarily whether a static member keeps its target assignment until its session expires
     */
    public CompletionStage<?> leave(String group, String memberId, boolean temporarily, RequestContext context) {
        access.require(context, Operation.READ, Resource.group(group));
        checkGroup(group);
        checkName("member_id", memberId);
        var leave = GroupCommand.Leave.newBuilder()
                .setGroup(group)
                .setMemberId(memberId)
                .setRetainAssignment(temporarily);
        return groups.as(access.owner(context))
                .ask(GroupCommand.newBuilder().setLeave(leave).build(), timeout(context));
    }

    /**
     * Describes a group, or returns empty if it is a classic group. Requires {@code DESCRIBE} on the group and on all
     * of its topics. Fails with {@code UNKNOWN_GROUP}.
     */
    public CompletionStage<Optional<ConsumerGroupState>> describe(String group, RequestContext context) {
        access.require(context, Operation.DESCRIBE, Resource.group(group));
        checkGroup(group);
        return groups.as(access.owner(context))
                .ask(GroupCommand.newBuilder().setDescribeClassic(group).build(), timeout(context))
                .thenApply(reply -> {
                    if (!reply.hasDescribed()) {
                        return Optional.empty();
                    }
                    GroupReply.Described described = reply.getDescribed();
                    groupAccess.requireDescription(context, described);
                    return Optional.of(new ConsumerGroupState(
                            Math.toIntExact(described.getEpoch()),
                            described.getState() == GroupState.GROUP_STATE_STABLE,
                            described.getAssignor().equals(AssignorRegistry.STICKY) ? UNIFORM : described.getAssignor(),
                            Member.byId(described.getMembersList()).entrySet().stream()
                                    .map(member -> stateOf(member.getKey(), member.getValue(), described))
                                    .toList()));
                });
    }

    /**
     * Returns the timeouts of a group, which need not exist. Requires {@code DESCRIBE} or {@code DESCRIBE_CONFIGS} on
     * the group.
     */
    public CompletionStage<List<TimeoutSetting>> describeTimeouts(String group, RequestContext context) {
        if (!access.allows(context, Operation.DESCRIBE, Resource.group(group))) {
            access.require(context, Operation.DESCRIBE_CONFIGS, Resource.group(group));
        }
        return configure(group, Map.of(), true, context)
                .thenApply(overrides -> List.of(
                        new TimeoutSetting(
                                SESSION_TIMEOUT,
                                overrides.getSessionMillis(),
                                defaults().getSessionMillis()),
                        new TimeoutSetting(
                                HEARTBEAT_INTERVAL,
                                overrides.getHeartbeatMillis(),
                                GroupMessages.effectiveTimeouts(overrides, defaults())
                                        .getHeartbeatMillis())));
    }

    /**
     * Overrides a group's timeouts, and creates the group if necessary. Requires {@code ALTER_CONFIGS} on the group.
     * Fails with {@code TOO_MANY_GROUPS}, or with {@code INVALID_REQUEST} unless the heartbeat interval is below the
     * session timeout.
     *
     * @param millis the values for {@link #SESSION_TIMEOUT} and {@link #HEARTBEAT_INTERVAL}; 0 removes an override
     */
    public CompletionStage<?> alterTimeouts(
            String group, Map<String, Long> millis, boolean validateOnly, RequestContext context) {
        access.require(context, Operation.ALTER_CONFIGS, Resource.group(group));
        return validateOnly
                ? configure(group, millis, true, context)
                : access.audited(
                        context,
                        Resource.group(group),
                        "alter-group",
                        millis,
                        () -> configure(group, millis, false, context));
    }

    private CompletionStage<StoredConsumerTimeouts> configure(
            String group, Map<String, Long> millis, boolean validateOnly, RequestContext context) {
        checkGroup(group);
        var change = GroupCommand.Configure.newBuilder()
                .setGroup(group)
                .setDefaults(defaults())
                .setValidateOnly(validateOnly);
        Optional.ofNullable(millis.get(SESSION_TIMEOUT)).ifPresent(change::setSessionMillis);
        Optional.ofNullable(millis.get(HEARTBEAT_INTERVAL)).ifPresent(change::setHeartbeatMillis);
        return groups.as(access.owner(context))
                .ask(GroupCommand.newBuilder().setConfigure(change).build(), timeout(context))
                .thenApply(GroupReply::getConfigured);
    }

    private StoredConsumerTimeouts defaults() {
        return StoredConsumerTimeouts.newBuilder()
                .setSessionMillis(settings.sessionTimeout().toMillis())
                .setHeartbeatMillis(settings.heartbeatInterval().toMillis())
                .build();
    }

    private static MemberState stateOf(String id, Member member, GroupReply.Described group) {
        boolean classic = Collections.binarySearch(group.getClassicMemberIdsList(), id) >= 0;
        return new MemberState(
                id,
                Math.toIntExact(member.epoch()),
                classic,
                member.temporarilyLeft(),
                member.settings().instanceId(),
                member.settings().rack(),
                member.clientId(),
                member.clientHost(),
                List.copyOf(member.settings().topics()),
                member.settings().pattern(),
                GroupMessages.byTopic(member.ownedSince().keySet(), group.getTopicNamesMap()),
                GroupMessages.byTopic(
                        classic ? member.ownedSince().keySet() : member.target(), group.getTopicNamesMap()));
    }

    private static Set<PartitionKey> partitionKeys(Map<Long, List<Integer>> byTopicId) {
        Set<PartitionKey> keys = new TreeSet<>();
        byTopicId.forEach((id, partitions) -> partitions.forEach(number -> keys.add(new PartitionKey(id, number))));
        return keys;
    }

    private long timeout(RequestContext context) {
        return timeouts.timeoutMillis(context, TIMEOUT);
    }
}
