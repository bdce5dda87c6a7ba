package io.millrace.api.group;

import static io.millrace.api.group.GroupRequestValidator.check;
import static io.millrace.api.group.GroupRequestValidator.checkGroup;
import static io.millrace.api.group.GroupRequestValidator.checkName;
import static io.millrace.api.group.GroupRequestValidator.checkOptional;

import io.millrace.api.request.AccessControl;
import io.millrace.api.request.RequestContext;
import io.millrace.api.request.RequestTimeouts;
import io.millrace.coordinator.group.GroupCoordinatorClient;
import io.millrace.coordinator.group.assign.AssignorRegistry;
import io.millrace.coordinator.group.state.ConsumerTimeouts;
import io.millrace.coordinator.group.state.GroupCommand;
import io.millrace.coordinator.group.state.GroupReply;
import io.millrace.coordinator.group.state.Member;
import io.millrace.node.config.BrokerSettings;
import io.millrace.node.error.ApiError;
import io.millrace.protocol.PartitionKey;
import io.millrace.protocol.TopicName;
import io.millrace.protocol.security.Operation;
import io.millrace.protocol.security.Resource;
import java.time.Duration;
import java.util.ArrayList;
import java.util.Collection;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.Set;
import java.util.SortedMap;
import java.util.SortedSet;
import java.util.TreeMap;
import java.util.TreeSet;
import java.util.concurrent.CompletionStage;

/**
 * The operations of Kafka's consumer protocol (KIP-848), in which the broker sets the timeouts and a heartbeat contains
 * only what has changed. Thread-safe.
 */
public final class ConsumerGroupApi {
    /** The field of the {@link ApiError.InvalidRequest} for a group whose members use another protocol. */
    public static final String PROTOCOL_FIELD = GroupCommand.PROTOCOL_FIELD;

    public static final String SESSION_TIMEOUT = "consumer.session.timeout.ms";
    public static final String HEARTBEAT_INTERVAL = "consumer.heartbeat.interval.ms";

    private static final Duration TIMEOUT = Duration.ofSeconds(10);
    private static final int CLIENT_ID_LENGTH_MAX = 255;
    /** Keeps a heartbeat well within an inter-broker frame. */
    private static final int OWNED_MAX = 20_000;
    /** Kafka's name for the sticky assignor. */
    private static final String UNIFORM = "uniform";

    /**
     * A heartbeat. An absent value has not changed since the member's last heartbeat.
     *
     * @param epoch 0 to join
     * @param instanceId empty for a dynamic member, or if unchanged
     * @param owned the partition numbers by topic id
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
            Optional<Map<Long, List<Integer>>> owned) {}

    /** Some partitions of one topic. The name is empty if the topic has been deleted. */
    public record TopicAssignment(long topicId, String topic, List<Integer> partitions) {}

    /** The response to a heartbeat. The assignment is absent if the member knows it. */
    public record Renewal(int epoch, int heartbeatIntervalMillis, Optional<List<TopicAssignment>> assignment) {}

    /** A group with server-side assignment, whether its members are Kafka consumers or native ones. */
    public record ConsumerGroupState(int epoch, boolean stable, String assignor, List<MemberState> members) {}

    /** A member. Strings that are not set are empty. */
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
            List<TopicAssignment> assignment,
            List<TopicAssignment> target) {}

    /** A timeout of one group. The override is 0 if the group uses the broker's setting. */
    public record TimeoutSetting(String name, long overrideMillis, long defaultMillis) {}

    private final AccessControl access;
    private final GroupAccess groupAccess;
    private final GroupCoordinatorClient groups;
    private final RequestTimeouts timeouts;
    private final BrokerSettings.KafkaConsumers settings;

    public ConsumerGroupApi(
            AccessControl access,
            GroupCoordinatorClient groups,
            RequestTimeouts timeouts,
            BrokerSettings.KafkaConsumers settings) {
        this.access = access;
        this.groupAccess = new GroupAccess(access);
        this.groups = groups;
        this.timeouts = timeouts;
        this.settings = settings;
    }

    public CompletionStage<Renewal> heartbeat(Heartbeat request, RequestContext context) {
        access.require(context, Operation.READ, Resource.group(request.group()));
        access.requireTopics(context, Operation.DESCRIBE, request.topics().orElse(List.of()).stream());
        validate(request);
        GroupCommand command = new GroupCommand.ConsumerHeartbeat(
                request.group(),
                request.memberId(),
                request.epoch(),
                request.clientId().substring(0, Math.min(request.clientId().length(), CLIENT_ID_LENGTH_MAX)),
                GroupConversions.subscriber(context),
                settings.sessionTimeout().toMillis(),
                new GroupCommand.SettingsChanges(
                        request.instanceId(),
                        request.rack(),
                        request.rebalanceTimeoutMillis(),
                        request.topics().map(ConsumerGroupApi::subscribable),
                        request.pattern(),
                        request.assignor().map(name -> name.equals(UNIFORM) ? AssignorRegistry.STICKY : name)),
                request.owned().map(ConsumerGroupApi::partitionKeys));
        return groups.as(access.owner(context))
                .ask(request.group(), command, GroupReply.ConsumerAssigned.class, timeout(context))
                .thenApply(reply -> {
                    GroupReply.Assigned current = reply.current();
                    groupAccess.requireWithoutNaming(
                            context, Operation.DESCRIBE, current.topicNames().values().stream());
                    return new Renewal(
                            Math.toIntExact(current.memberEpoch()),
                            (int) reply.overrides().orElse(defaults()).heartbeatMillis(),
                            reply.mustBeSent()
                                    ? Optional.of(byTopic(current.assignment(), current.topicNames()))
                                    : Optional.empty());
                });
    }

    /** As in Kafka, a name that no topic can have is not an error. */
    private static SortedSet<String> subscribable(List<String> topics) {
        List<String> valid = topics.stream()
                .filter(name -> TopicName.validationErrorForCreate(name).isEmpty())
                .toList();
        GroupRequestValidator.checkTopics(valid);
        return new TreeSet<>(valid);
    }

    private static void validate(Heartbeat request) {
        checkGroup(request.group());
        checkName("member_id", request.memberId());
        check(request.epoch() >= 0, "member_epoch", "must not be negative");
        checkOptional("instance_id", request.instanceId());
        request.rack().ifPresent(rack -> checkName("rack", rack));
        request.assignor().ifPresent(assignor -> checkName("assignor", assignor));
        request.pattern().ifPresent(GroupRequestValidator::checkPattern);
        check(request.rebalanceTimeoutMillis().orElse(0L) >= 0, "rebalance_timeout", "must not be negative");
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
     * Removes a member. Succeeds if the member is unknown.
     *
     * @param temporarily whether a static member keeps its target assignment until its session expires
     */
    public CompletionStage<?> leave(String group, String memberId, boolean temporarily, RequestContext context) {
        access.require(context, Operation.READ, Resource.group(group));
        checkGroup(group);
        checkName("member_id", memberId);
        return groups.as(access.owner(context))
                .ask(
                        group,
                        new GroupCommand.Leave(group, memberId, temporarily),
                        GroupReply.Done.class,
                        timeout(context));
    }

    /** Describes a group. Returns empty if it is a classic group. */
    public CompletionStage<Optional<ConsumerGroupState>> describe(String group, RequestContext context) {
        access.require(context, Operation.DESCRIBE, Resource.group(group));
        checkGroup(group);
        return groups.ask(group, new GroupCommand.DescribeClassic(group), GroupReply.class, timeout(context))
                .thenApply(reply -> {
                    if (!(reply instanceof GroupReply.Described described)) {
                        return Optional.empty();
                    }
                    groupAccess.requireDescription(context, described);
                    return Optional.of(new ConsumerGroupState(
                            Math.toIntExact(described.epoch()),
                            described.state() == GroupReply.State.STABLE,
                            described.assignor().equals(AssignorRegistry.STICKY) ? UNIFORM : described.assignor(),
                            described.members().entrySet().stream()
                                    .map(member -> stateOf(member.getKey(), member.getValue(), described))
                                    .toList()));
                });
    }

    /** Returns the timeouts of a group, which need not exist. */
    public CompletionStage<List<TimeoutSetting>> describeTimeouts(String group, RequestContext context) {
        if (!access.allows(context, Operation.DESCRIBE, Resource.group(group))) {
            access.require(context, Operation.DESCRIBE_CONFIGS, Resource.group(group));
        }
        return configure(group, Map.of(), true, context)
                .thenApply(overrides -> List.of(
                        new TimeoutSetting(
                                SESSION_TIMEOUT,
                                overrides.sessionMillis(),
                                defaults().sessionMillis()),
                        new TimeoutSetting(
                                HEARTBEAT_INTERVAL,
                                overrides.heartbeatMillis(),
                                defaults().heartbeatMillis())));
    }

    /** Sets overrides by name, and creates the group if necessary. 0 removes an override. */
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

    private CompletionStage<ConsumerTimeouts> configure(
            String group, Map<String, Long> millis, boolean validateOnly, RequestContext context) {
        checkGroup(group);
        var command = new GroupCommand.Configure(
                group,
                Optional.ofNullable(millis.get(SESSION_TIMEOUT)),
                Optional.ofNullable(millis.get(HEARTBEAT_INTERVAL)),
                defaults(),
                validateOnly);
        return groups.as(access.owner(context))
                .ask(group, command, GroupReply.Configured.class, timeout(context))
                .thenApply(GroupReply.Configured::overrides);
    }

    private ConsumerTimeouts defaults() {
        return new ConsumerTimeouts(
                settings.sessionTimeout().toMillis(),
                settings.heartbeatInterval().toMillis());
    }

    private static MemberState stateOf(String id, Member member, GroupReply.Described group) {
        boolean classic = group.classicMemberIds().contains(id);
        return new MemberState(
                id,
                Math.toIntExact(member.epoch()),
                classic,
                member.temporarilyLeft(),
                member.settings().instanceId(),
                member.settings().rack(),
                member.kafkaConsumer().map(Member.KafkaConsumer::clientId).orElse(""),
                member.kafkaConsumer().map(Member.KafkaConsumer::clientHost).orElse(""),
                List.copyOf(member.settings().topics()),
                member.settings().pattern(),
                byTopic(member.ownedSince().keySet(), group.topicNames()),
                byTopic(classic ? member.ownedSince().keySet() : member.target(), group.topicNames()));
    }

    private static Set<PartitionKey> partitionKeys(Map<Long, List<Integer>> byTopicId) {
        Set<PartitionKey> keys = new TreeSet<>();
        byTopicId.forEach((id, partitions) -> partitions.forEach(number -> keys.add(new PartitionKey(id, number))));
        return keys;
    }

    private static List<TopicAssignment> byTopic(Collection<PartitionKey> keys, SortedMap<Long, String> topicNames) {
        SortedMap<Long, List<Integer>> byId = new TreeMap<>();
        keys.forEach(key ->
                byId.computeIfAbsent(key.topicId(), id -> new ArrayList<>()).add(key.partition()));
        return byId.entrySet().stream()
                .map(topic -> new TopicAssignment(
                        topic.getKey(), topicNames.getOrDefault(topic.getKey(), ""), topic.getValue()))
                .toList();
    }

    private long timeout(RequestContext context) {
        return timeouts.timeoutMillis(context, TIMEOUT);
    }
}
