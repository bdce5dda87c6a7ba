package io.millrace.requests.share;

import static io.millrace.coordinator.share.protocol.ShareMessages.command;
import static io.millrace.requests.group.GroupRequestValidator.check;
import static io.millrace.requests.group.GroupRequestValidator.checkName;
import static io.millrace.requests.group.GroupRequestValidator.checkOptional;
import static io.millrace.requests.group.GroupRequestValidator.checkTopics;

import io.millrace.controller.metadata.ClusterMetadata;
import io.millrace.controller.metadata.TopicMetadata;
import io.millrace.coordinator.format.ShareCommand;
import io.millrace.coordinator.format.ShareCommand.Action;
import io.millrace.coordinator.format.ShareCommand.LeaseAction;
import io.millrace.coordinator.format.ShareReply;
import io.millrace.coordinator.runtime.CommonMessages;
import io.millrace.coordinator.runtime.CoordinatorClient;
import io.millrace.coordinator.share.DeadLetterHeaders;
import io.millrace.coordinator.share.protocol.ShareSettings;
import io.millrace.errors.ApiError;
import io.millrace.errors.ApiException;
import io.millrace.errors.GroupError;
import io.millrace.errors.RequestError;
import io.millrace.errors.TopicError;
import io.millrace.node.routing.PartitionTarget;
import io.millrace.protocol.PartitionKey;
import io.millrace.protocol.TopicName;
import io.millrace.protocol.security.Operation;
import io.millrace.protocol.v1.Settlement;
import io.millrace.requests.memory.ResponseMemoryPool;
import io.millrace.requests.request.RequestContext;
import java.util.ArrayList;
import java.util.Comparator;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.OptionalInt;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.CompletionException;
import java.util.concurrent.CompletionStage;
import java.util.function.BooleanSupplier;
import java.util.function.IntConsumer;

/**
 * The operations of the consumers in share groups, for all protocols. Thread-safe.
 *
 * <p>Unless a method states otherwise, it requires {@code READ} on the group and on the topics that it names. Any
 * method can fail with {@code NOT_AUTHORIZED}, {@code SESSION_EXPIRED} or {@code BROKER_NOT_READY}. A malformed field
 * causes {@code INVALID_REQUEST} or {@code INVALID_TOPIC_NAME}. A request to a coordinator can fail with
 * {@code COORDINATOR_UNAVAILABLE}, {@code OVERLOADED} or {@code REQUEST_TIMED_OUT}, and a change also with
 * {@code OUTCOME_UNKNOWN} or {@code DISK_FULL}.
 */
public final class ShareApi {
    private static final int MEMBER_ID_LENGTH_MAX = 64;
    private static final int REASON_LENGTH_MAX = 256;

    private static final int TOPIC_LENGTH_MAX =
            TopicName.LENGTH_MAX - DeadLetterHeaders.topicOf("").length();

    /** Keeps a command within one message between brokers. */
    private static final int OFFSETS_MAX = 40_000;

    /** Where a Kafka consumer runs. The rack is empty if it has none. */
    public record KafkaClient(String host, String rack) {}

    /**
     * The results of {@link #settleAndAcquire}.
     *
     * @param settled as from {@link #settle}
     * @param acquired as from {@link #acquire}
     */
    public record Exchange(CompletionStage<List<SettlementError>> settled, CompletionStage<List<Delivery>> acquired) {}

    private final ShareBackend backend;
    private final LeaseDrain drain;

    ShareApi(ShareBackend backend, LeaseDrain drain) {
        this.backend = backend;
        this.drain = drain;
    }

    /**
     * Ends all current and future requests for messages with {@code BROKER_NOT_READY} or an empty result, and returns
     * their leases. Consumers can still settle.
     */
    public void stop() {
        drain.stop();
    }

    /** Returns a stage that completes when a stopped broker has returned all leases whose messages it has not sent. */
    public CompletionStage<Void> whenDrained() {
        return drain.whenIdle();
    }

    /** Returns the broker of a group's coordinator, if that is another broker and has the caller's listener. */
    OptionalInt remoteCoordinator(String group, RequestContext caller) {
        return backend.topics()
                .metadata()
                .topic(TopicName.SHARES)
                .map(topic ->
                        new PartitionTarget(topic.name(), topic.id(), CoordinatorClient.partitionOf(group, topic)))
                .map(partition -> backend.leaders().remoteLeader(partition, caller))
                .orElse(OptionalInt.empty());
    }

    /** Returns a view that reports the group's current lease duration after each acquisition and settlement. */
    public ShareApi reportingLeaseMillis(IntConsumer listener) {
        return new ShareApi(
                backend.with(owner -> backend.coordinators().as(owner).reportingLeaseMillis(listener)), drain);
    }

    /**
     * Joins a group or stays in it, and creates the group if necessary. Topics that do not exist are ignored. Fails
     * with {@code GROUP_FULL}, {@code TOO_MANY_GROUPS}, {@code POLICY_VIOLATION} if the group exceeds a fair share, or
     * {@code INVALID_REQUEST} if it would have too many partitions.
     */
    public CompletionStage<ShareReply.Joined> heartbeat(ShareSubscriber member, RequestContext caller) {
        return join(member, Optional.empty(), caller);
    }

    /** Like {@link #heartbeat}, but a new group gets Kafka's defaults. Returns the heartbeat interval in ms. */
    public CompletionStage<Integer> kafkaHeartbeat(ShareSubscriber member, String rack, RequestContext caller) {
        checkOptional("rack_id", rack);
        return join(member, Optional.of(rack), caller).thenApply(ShareReply.Joined::getHeartbeatMillis);
    }

    private CompletionStage<ShareReply.Joined> join(
            ShareSubscriber member, Optional<String> kafkaRack, RequestContext caller) {
        List<TopicMetadata> topics = existingTopics(member, caller);
        var heartbeat = ShareCommand.Heartbeat.newBuilder()
                .setMemberId(member.memberId())
                .setClientId(member.clientId().isEmpty() ? caller.grpcClientId() : member.clientId())
                .setHost("/" + caller.host())
                .setRunAs(CommonMessages.encode(backend.access().runAs(caller)));
        kafkaRack.ifPresent(heartbeat::setRack);
        topics.forEach(topic -> heartbeat.addTopics(ShareConversions.toSubscribed(topic)));
        var command = command(member.group()).setKafka(kafkaRack.isPresent()).setHeartbeat(heartbeat);
        return backend.writer(caller)
                .sendOrCreate(command, backend.deadline(caller))
                .thenApply(ShareReply::getJoined);
    }

    /**
     * Leases and reads messages, within the caller's fetch quota. The result can be empty before the wait has ended.
     * Fails with {@code UNKNOWN_GROUP}, {@code QUOTA_EXCEEDED}, {@code OVERLOADED} if there is no response memory, or
     * {@code REQUEST_TIMED_OUT} if none of the leased messages could be read. The caller must pass the result to
     * {@link #unsentLeases}.
     *
     * @param memory an empty reservation, which holds the result's memory until the caller releases it
     */
    public CompletionStage<List<Delivery>> acquire(
            ShareSubscriber member,
            AcquireLimits limits,
            RequestContext caller,
            ResponseMemoryPool.Reservation memory) {
        return memory.releaseOnFailure(newAcquisition(member, limits, caller, memory)::start);
    }

    /**
     * Leases and reads messages for a consumer without a session, as Amazon SQS's ReceiveMessage does. It creates the
     * group if necessary, and returns as soon as it has a message. The result is empty only if the wait has ended, or
     * if the poll was cancelled. Even without a wait, it normally finds the records committed before the call.
     *
     * <p>Pass the result's member id to {@link #settle}, as the same principal. The leases may end in any order, also
     * with key order. An acknowledgement succeeds after the lease has expired, unless the message has been delivered
     * again or has become a dead letter. {@code LEASE_EXPIRED} is final: that delivery can no longer affect the
     * message, which may be finished.
     *
     * <p>Fails with {@code UNKNOWN_TOPIC}, and with the errors of {@link #heartbeat} and
     * {@link #acquire}. While the wait lasts, it retries if the coordinator or a partition is unavailable.
     *
     * @param isCancelled whether the caller has gone away. The poll then ends within 2 s, and returns its leases
     *     without counting the delivery.
     * @param memory an empty reservation, which holds the result's memory until the caller releases it
     */
    public CompletionStage<PollResult> poll(
            PollRequest request,
            BooleanSupplier isCancelled,
            RequestContext caller,
            ResponseMemoryPool.Reservation memory) {
        return memory.releaseOnFailure(new Poller(this, backend, drain, request, isCancelled, caller, memory)::start);
    }

    private Acquisition newAcquisition(
            ShareSubscriber member,
            AcquireLimits limits,
            RequestContext caller,
            ResponseMemoryPool.Reservation memory) {
        List<TopicMetadata> topics = existingTopics(member, caller);
        backend.access().requireWritable(caller);
        return new Acquisition(backend, drain, member, topics, limits, caller, memory);
    }

    /** Returns whether a consumer has a fetch quota. Several acquisitions at once would compete for it. */
    boolean isThrottled(ShareSubscriber member, RequestContext caller) {
        return backend.fetchQuota().of(caller.principal(), member.clientId()) != null;
    }

    /**
     * Applies settlements, and leases messages in the same commit. It throws as {@link #settle} does. Nothing may delay
     * or fail the settlements, so it acquires nothing if {@link #acquire} would have to wait or would be refused.
     */
    public Exchange settleAndAcquire(
            ShareSubscriber member,
            List<Settlement> settlements,
            boolean kafka,
            AcquireLimits limits,
            RequestContext caller,
            ResponseMemoryPool.Reservation memory) {
        Acquisition acquisition;
        try {
            acquisition = newAcquisition(member, limits, caller, memory);
        } catch (ApiException refused) {
            return new Exchange(
                    settle(member.group(), member.memberId(), settlements, kafka, caller),
                    CompletableFuture.completedFuture(List.of()));
        }

        Optional<ShareCommand.Acquire> command = acquisition.commandIfAdmitted();
        CompletionStage<Settled> settled =
                settle(member.group(), member.memberId(), settlements, Holder.member(kafka), command, caller);
        return new Exchange(
                settled.thenApply(Settled::errors),
                memory.releaseOnFailure(() -> acquisition.read(settled.thenApply(Settled::acquired))));
    }

    /**
     * Returns the leases of a request for messages, which the caller must start or return. Requires no permission.
     *
     * @param requestId that of its {@link AcquireLimits}
     */
    public UnsentLeases unsentLeases(ShareSubscriber member, long requestId, RequestContext caller) {
        return new UnsentLeases(backend, drain, member, requestId, caller);
    }

    /**
     * Applies settlements in order. An invalid one does not affect the others. More than 40,000 offsets fail the call
     * with {@code INVALID_REQUEST}.
     *
     * <p>A single settlement fails with {@code LEASE_EXPIRED}, {@code NOT_AUTHORIZED}, {@code UNKNOWN_TOPIC} or
     * {@code INVALID_REQUEST}. An error of the coordinator, including {@code UNKNOWN_GROUP}, is reported for all valid
     * settlements, although some may have been applied.
     *
     * @param kafka whether Kafka's rules apply; see {@link ShareCommand.Settle}
     * @return the failures, ordered by index; all other settlements are durable
     */
    public CompletionStage<List<SettlementError>> settle(
            String group, String memberId, List<Settlement> settlements, boolean kafka, RequestContext caller) {
        return settle(group, memberId, settlements, Holder.member(kafka), Optional.empty(), caller)
                .thenApply(Settled::errors);
    }

    /**
     * Like {@link #settle}, for the deliveries of a {@link #poll}. Unless the group orders keys, an acknowledgement or a
     * renewal also applies after its lease, and to a later poll of the same principal. The acknowledgement of a message
     * that is gone succeeds.
     */
    public CompletionStage<List<SettlementError>> settlePolled(
            String group, String memberId, List<Settlement> settlements, RequestContext caller) {
        return settle(group, memberId, settlements, Holder.POLL, Optional.empty(), caller)
                .thenApply(Settled::errors);
    }

    /** Like {@link #settle}, for a native member that does not wait for the result. See {@code may_linger}. */
    CompletionStage<List<SettlementError>> settleLingering(
            ShareSubscriber member, List<Settlement> settlements, RequestContext caller) {
        return settle(member.group(), member.memberId(), settlements, Holder.LINGERING_MEMBER, Optional.empty(), caller)
                .thenApply(Settled::errors);
    }

    /** The kind of consumer that holds a lease. Each kind has its own rules for settlements. */
    private enum Holder {
        NATIVE_MEMBER,
        LINGERING_MEMBER,
        KAFKA_MEMBER,
        POLL;

        static Holder member(boolean kafka) {
            return kafka ? KAFKA_MEMBER : NATIVE_MEMBER;
        }
    }

    private record Settled(List<SettlementError> errors, ShareReply.Acquired acquired) {}

    private CompletionStage<Settled> settle(
            String group,
            String memberId,
            List<Settlement> settlements,
            Holder holder,
            Optional<ShareCommand.Acquire> acquire,
            RequestContext caller) {
        requireMember(group, memberId, caller);
        check(
                settlements.stream().mapToLong(Settlement::getOffsetsCount).sum() <= OFFSETS_MAX,
                "settlements",
                "must have at most " + OFFSETS_MAX + " offsets; send smaller requests");
        Map<String, ApiError> denied = backend.access()
                .deniedTopics(caller, Operation.READ, settlements.stream().map(Settlement::getTopic));
        List<SettlementError> errors = new ArrayList<>();
        List<LeaseAction> actions = new ArrayList<>();
        // The position of each action among the settlements, because the invalid ones are not sent.
        List<Integer> indexes = new ArrayList<>();
        for (int i = 0; i < settlements.size(); i++) {
            try {
                LeaseAction action = toAction(settlements.get(i), denied);
                actions.add(
                        holder == Holder.POLL
                                ? action.toBuilder().setIsPolled(true).build()
                                : action);
                indexes.add(i);
            } catch (ApiException e) {
                errors.add(new SettlementError(i, settlements.get(i).getOffsetsList(), e.error()));
            }
        }
        return backend.writer(caller)
                .settle(
                        group,
                        memberId,
                        actions,
                        holder == Holder.KAFKA_MEMBER,
                        acquire,
                        holder == Holder.LINGERING_MEMBER,
                        backend.deadline(caller))
                .handle((reply, thrown) -> {
                    if (thrown != null && acquire.isPresent()) {
                        var member = new ShareSubscriber(group, memberId, "", List.of());
                        unsentLeases(member, acquire.get().getRequestId(), caller)
                                .onRequestFailed(thrown);
                    }
                    ApiError error = thrown == null ? new GroupError.LeaseExpired(group) : expected(thrown);
                    for (int i = 0; i < actions.size(); i++) {
                        List<Long> failed = thrown == null
                                ? failedOffsets(actions.get(i), reply.getNotLeased(i))
                                : actions.get(i).getOffsetsList();
                        if (!failed.isEmpty()) {
                            errors.add(new SettlementError(indexes.get(i), failed, error));
                        }
                    }
                    errors.sort(Comparator.comparingInt(SettlementError::index));
                    return new Settled(
                            errors, thrown == null ? reply.getAcquired() : ShareReply.Acquired.getDefaultInstance());
                });
    }

    private static List<Long> failedOffsets(LeaseAction action, ShareReply.NotLeased notLeased) {
        boolean isGone = action.getIsPolled()
                && action.getAction() == ShareCommand.Action.ACKNOWLEDGE
                && !notLeased.getHasUnfinished();
        return isGone ? List.of() : notLeased.getOffsetsList();
    }

    /**
     * Leaves a group. Unless the member keeps its leases, they end at once, and their delivery is not counted. Fails
     * with {@code UNKNOWN_GROUP}.
     */
    public CompletionStage<Void> leave(String group, String memberId, boolean keepsLeases, RequestContext caller) {
        requireMember(group, memberId, caller);
        var leave = ShareCommand.Leave.newBuilder().setMemberId(memberId).setKeepsLeases(keepsLeases);
        return backend.coordinators(caller)
                .send(command(group).setLeave(leave), backend.deadline(caller))
                .thenAccept(done -> {});
    }

    /**
     * Releases the leases of the caller's own session. Requires no permission. The stage never fails, because the
     * leases expire if the coordinator cannot be reached.
     *
     * @param unsentRequestId the session's request to {@linkplain UnsentLeases#cancel cancel} first, or 0
     */
    public CompletionStage<Void> endSession(
            ShareSubscriber member, long unsentRequestId, boolean disconnected, RequestContext caller) {
        var end = ShareCommand.EndSession.newBuilder()
                .setMemberId(member.memberId())
                .setSessionId(member.sessionId())
                .setDisconnected(disconnected);
        CompletionStage<Void> cancelled = unsentRequestId == 0
                ? CompletableFuture.completedFuture(null)
                : unsentLeases(member, unsentRequestId, caller).cancel();
        return drain.track(cancelled
                .thenCompose(_ -> backend.coordinators(caller)
                        .send(command(member.group()).setEndSession(end), backend.deadline(caller)))
                .handle((done, thrown) -> null));
    }

    /** Returns whether a topic with this name has the partition. It checks neither permissions nor the topic id. */
    public boolean exists(SharedPartition target) {
        return backend.topics()
                .metadata()
                .topic(target.topic())
                .filter(topic -> target.partition() >= 0 && target.partition() < topic.partitionCount())
                .isPresent();
    }

    /** Checks that at least one of the member's topics exists. A stream without any would look like an empty queue. */
    void requireAnyTopic(ShareSubscriber member, RequestContext caller) {
        if (existingTopics(member, caller).isEmpty()) {
            check(!member.topics().isEmpty(), "topics", "must not be empty");
            member.topics().forEach(backend.topics()::topic);
        }
    }

    /** Authorizes a consumer of one topic, and returns that topic. */
    TopicMetadata requireTopic(ShareSubscriber member, RequestContext caller) {
        requireSubscriber(member, caller);
        return backend.topics().topic(member.topics().get(0));
    }

    private List<TopicMetadata> existingTopics(ShareSubscriber member, RequestContext caller) {
        requireSubscriber(member, caller);
        ClusterMetadata metadata = backend.topics().metadata();
        return member.topics().stream()
                .distinct()
                .flatMap(name -> metadata.topic(name).stream())
                .toList();
    }

    private void requireSubscriber(ShareSubscriber member, RequestContext caller) {
        requireMember(member.group(), member.memberId(), caller);
        backend.access().requireTopics(caller, Operation.READ, member.topics().stream());

        checkConsumable(member.topics());
        checkOptional("client_id", member.clientId());
    }

    static void checkConsumable(List<String> topics) {
        checkTopics(topics);
        check(
                topics.stream().allMatch(topic -> topic.length() <= TOPIC_LENGTH_MAX),
                "topics",
                "must have names of at most " + TOPIC_LENGTH_MAX
                        + " characters, so that they can have dead-letter topics");
    }

    /** Checks that the caller has {@code READ} on the group, and that the group's name and the member id are valid. */
    public void requireMember(String group, String memberId, RequestContext caller) {
        backend.requireGroup(caller, Operation.READ, group);
        check(
                memberId.length() <= MEMBER_ID_LENGTH_MAX,
                "member_id",
                "must have at most " + MEMBER_ID_LENGTH_MAX + " characters");
        checkName("member_id", memberId);
    }

    private LeaseAction toAction(Settlement settlement, Map<String, ApiError> denied) {
        ApiError denial = denied.get(settlement.getTopic());
        if (denial != null) {
            throw denial.asException();
        }
        TopicMetadata topic = backend.topics().topic(settlement.getTopic());
        // A recreated topic has the same offsets. A late settlement must not finish its messages.
        if (settlement.getTopicId() != 0 && settlement.getTopicId() != topic.id()) {
            throw new TopicError.UnknownTopic(topic.name()).asException();
        }
        Action action = switch (settlement.getAction()) {
            case ACKNOWLEDGE -> Action.ACKNOWLEDGE;
            case RELEASE -> Action.RELEASE;
            case REJECT -> Action.REJECT;
            case RENEW -> Action.RENEW;
            case RETURN -> Action.RETURN;
            case POSTPONE -> {
                check(settlement.hasDelayMillis(), "delay_millis", "is required for POSTPONE");
                yield Action.POSTPONE;
            }
            case ACTION_UNSPECIFIED, UNRECOGNIZED ->
                throw new RequestError.InvalidRequest(
                                "action", "must be ACKNOWLEDGE, RELEASE, REJECT, RENEW, RETURN or POSTPONE")
                        .asException();
        };
        LeaseAction.Builder converted = LeaseAction.newBuilder()
                .setPartition(CommonMessages.encode(new PartitionKey(topic.id(), settlement.getPartition())))
                .addAllOffsets(settlement.getOffsetsList())
                .setAction(action)
                .setDeliveryCount(settlement.getDeliveryCount())
                .setRequestId(settlement.getLeaseId())
                .setFailedAlone(settlement.getFailedAlone())
                .setReason(truncated(settlement.getReason()));
        if (settlement.hasDelayMillis()) {
            converted.setDelayMillis(Integer.toUnsignedLong(settlement.getDelayMillis()));
        }
        if (settlement.hasLeaseMillis()) {
            converted.setLeaseMillis(checkLeaseMillis(Integer.toUnsignedLong(settlement.getLeaseMillis())));
        }
        return converted.build();
    }

    static int checkLeaseMillis(long millis) {
        check(
                millis >= 0 && millis <= ShareSettings.LEASE_MILLIS_MAX,
                "lease_millis",
                "is " + millis + ", but must be from 0 to " + ShareSettings.LEASE_MILLIS_MAX);
        return (int) millis;
    }

    /** Never splits a surrogate pair, because protobuf logs a stack trace for half of one. */
    private static String truncated(String reason) {
        if (reason.length() <= REASON_LENGTH_MAX) {
            return reason;
        }
        boolean splitsPair = Character.isLowSurrogate(reason.charAt(REASON_LENGTH_MAX));
        return reason.substring(0, REASON_LENGTH_MAX - (splitsPair ? 1 : 0));
    }

    private static ApiError expected(Throwable thrown) {
        if (ApiException.unwrap(thrown) instanceof ApiException known) {
            return known.error();
        }
        throw new CompletionException(thrown);
    }
}
