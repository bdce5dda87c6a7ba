package io.millrace.broker.coordinator.group;

import akka.actor.typed.ActorRef;
import akka.actor.typed.Behavior;
import akka.actor.typed.PostStop;
import akka.actor.typed.PreRestart;
import akka.actor.typed.javadsl.AbstractBehavior;
import akka.actor.typed.javadsl.ActorContext;
import akka.actor.typed.javadsl.Behaviors;
import akka.actor.typed.javadsl.Receive;
import akka.actor.typed.javadsl.TimerScheduler;
import io.millrace.broker.coordinator.group.state.CoordinatorRecord;
import io.millrace.broker.coordinator.group.state.GroupCommand;
import io.millrace.broker.coordinator.group.state.GroupReply;
import io.millrace.broker.coordinator.group.state.GroupStateMachine;
import io.millrace.broker.coordinator.group.state.GroupTable;
import io.millrace.broker.coordinator.group.state.TopicsSnapshot;
import io.millrace.broker.error.ApiError;
import io.millrace.controller.quorum.MetadataView;
import io.millrace.partition.raft.model.Payload;
import io.millrace.partition.raft.routing.ReplicaId;
import io.millrace.partition.raft.routing.ReplicaMessage;
import io.millrace.partition.replica.api.PartitionCommand;
import io.millrace.partition.replica.api.PartitionReply;
import io.millrace.protocol.Bytes;
import java.time.Duration;
import java.util.ArrayDeque;
import java.util.ArrayList;
import java.util.HashMap;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.OptionalInt;
import java.util.function.Consumer;
import java.util.function.LongConsumer;
import java.util.function.LongFunction;
import org.jspecify.annotations.Nullable;

/**
 * The coordinator for the groups of one {@code __groups} partition. It runs on the partition's leader, for one Raft
 * term.
 *
 * <pre>
 *  loading ── end of log reached ──▶ serving ── write failed, state discarded ──▶ loading
 *
 *  command ─▶ GroupStateMachine ─▶ records ─▶ write queue ─▶ one batch in flight ─▶ commit ─▶ responses
 * </pre>
 *
 * <p>The coordinator replaces its partition in the leader directory. Group requests therefore reach it through the
 * normal routing, and it forwards all other requests to the partition.
 *
 * <p>Its writes are fenced by its term. The decisions of a deposed coordinator are never committed after its successor
 * has loaded the log.
 */
final class GroupCoordinator extends AbstractBehavior<ReplicaMessage> {
    private static final int READ_BYTES = 1 << 20;
    private static final int WRITE_BYTES_MAX = 512 << 10;
    private static final int CHECKPOINT_CHUNK_BYTES = 100 << 10;
    private static final Duration RETRY_DELAY = Duration.ofMillis(100);
    private static final long NO_OFFSET = -1;
    /** The response for a write that may still be committed. The router decides whether the request can be retried. */
    private static final LongFunction<PartitionReply> NOT_COMMITTED = PartitionReply.OutcomeUnknown::new;

    private record PartitionResponse(PartitionReply reply) implements ReplicaMessage {}

    private record MetadataChanged(MetadataView.State state) implements ReplicaMessage {}

    private enum Load implements ReplicaMessage {
        INSTANCE
    }

    private enum Expire implements ReplicaMessage {
        INSTANCE
    }

    private record HeartbeatWaitExpired(MemberKey member) implements ReplicaMessage {}

    private record MemberKey(String group, String memberId) {}

    private record DelayedHeartbeat(PartitionCommand.Coordinate request, long epoch) {}

    /**
     * Records and callbacks that wait for a commit.
     *
     * @param onCommit receives the base offset of the write, which is meaningful only if there are records
     * @param onFailure receives a factory for the error response
     */
    private record PendingWrite(
            List<Bytes> records, LongConsumer onCommit, Consumer<LongFunction<PartitionReply>> onFailure) {}

    private final TimerScheduler<ReplicaMessage> timers;
    private final ReplicaId replica;
    private final long term;
    private final ActorRef<PartitionCommand> partition;
    private final GroupCoordinatorSettings settings;
    private final Runnable whenReady;
    private final ActorRef<PartitionReply> replies;
    private final ActorRef<MetadataView.State> metadata;

    private MetadataView.State metadataState;
    private GroupTable table = new GroupTable();
    /** Null while loading. */
    private @Nullable GroupStateMachine machine;

    private long loadedTo;
    private long loadUntil = NO_OFFSET;
    private long lastRequestId;

    private final ArrayDeque<PendingWrite> writeQueue = new ArrayDeque<>();
    private List<PendingWrite> inFlightWrites = List.of();
    private long writtenBytes;
    private long writtenTo;
    private long sinceCheckpointBytes;
    private long checkpointBytes;
    private boolean checkpointing;
    private final Map<MemberKey, DelayedHeartbeat> delayedHeartbeats = new HashMap<>();
    private long timerAtMillis = Long.MAX_VALUE;

    /**
     * Creates the behavior. It stops when the partition loses leadership.
     *
     * @param replica the replica that leads in this term
     * @param partition the actor of that replica
     * @param whenReady run when the coordinator can serve requests
     */
    static Behavior<ReplicaMessage> create(
            ReplicaId replica,
            long term,
            ActorRef<PartitionCommand> partition,
            GroupCoordinatorSettings settings,
            Runnable whenReady) {
        return Behaviors.setup(context -> Behaviors.withTimers(
                timers -> new GroupCoordinator(context, timers, replica, term, partition, settings, whenReady)));
    }

    private GroupCoordinator(
            ActorContext<ReplicaMessage> context,
            TimerScheduler<ReplicaMessage> timers,
            ReplicaId replica,
            long term,
            ActorRef<PartitionCommand> partition,
            GroupCoordinatorSettings settings,
            Runnable whenReady) {
        super(context);
        this.timers = timers;
        this.replica = replica;
        this.term = term;
        this.partition = partition;
        this.settings = settings;
        this.whenReady = whenReady;
        this.replies = context.messageAdapter(PartitionReply.class, PartitionResponse::new);
        this.metadata = context.messageAdapter(MetadataView.State.class, MetadataChanged::new);
        this.metadataState = settings.view().state();
        settings.view().subscribe(metadata);
        load();
    }

    @Override
    public Receive<ReplicaMessage> createReceive() {
        return newReceiveBuilder()
                .onMessage(PartitionCommand.Coordinate.class, this::onCoordinate)
                .onMessage(PartitionCommand.class, this::onPartitionCommand)
                .onMessage(PartitionResponse.class, this::onPartition)
                .onMessage(MetadataChanged.class, this::onMetadataChanged)
                .onMessage(HeartbeatWaitExpired.class, this::onHeartbeatWaitExpired)
                .onMessageEquals(Expire.INSTANCE, this::onExpire)
                .onMessageEquals(Load.INSTANCE, this::onLoad)
                .onSignal(PostStop.class, stopped -> onStop())
                .onSignal(PreRestart.class, restarts -> onStop())
                .build();
    }

    /** Forwards reads of the internal topic and other partition commands. */
    private Behavior<ReplicaMessage> onPartitionCommand(PartitionCommand command) {
        partition.tell(command);
        return this;
    }

    private Behavior<ReplicaMessage> onPartition(PartitionResponse message) {
        PartitionReply reply = message.reply();
        if (reply.requestId() != lastRequestId) {
            return this; // a response to a request from before the reload
        }
        return machine == null ? onLoaded(reply) : onWritten(reply);
    }

    // Loading.

    private void load() {
        discardState();
        partition.tell(new PartitionCommand.GetOffsets(++lastRequestId, replies));
    }

    /** Discards all state, so that it must be loaded from the log again. */
    private void discardState() {
        machine = null;
        table = new GroupTable();
        loadUntil = NO_OFFSET;
        sinceCheckpointBytes = 0;
        checkpointing = false;
    }

    private Behavior<ReplicaMessage> onLoad() {
        if (machine == null) {
            load();
        }
        return this;
    }

    private Behavior<ReplicaMessage> onLoaded(PartitionReply reply) {
        if (reply instanceof PartitionReply.Offsets offsets) {
            loadedTo = offsets.logStartOffset();
            loadUntil = offsets.highWatermark();
        } else if (reply instanceof PartitionReply.Fetched fetched) {
            try {
                loadedTo = GroupLog.decode(fetched.batches(), loadedTo, table::apply);
            } catch (RuntimeException e) {
                getContext().getLog().error("Cannot read the log of {}; its groups are unavailable", replica, e);
                return this;
            }
            sinceCheckpointBytes += fetched.batches().sizeBytes();
        } else if (reply instanceof PartitionReply.NotLeader) {
            return Behaviors.stopped();
        } else {
            // The partition is busy, a read failed, or the log was truncated meanwhile. A replica that has failed
            // permanently loses leadership, which stops this coordinator.
            discardState();
            timers.startSingleTimer(Load.INSTANCE, RETRY_DELAY);
            return this;
        }
        continueLoading();
        return this;
    }

    private void continueLoading() {
        if (loadedTo < loadUntil) {
            partition.tell(new PartitionCommand.Fetch(++lastRequestId, loadedTo, READ_BYTES, 1, 0, replies));
        } else if (metadataState.caughtUp()) {
            serve();
        }
    }

    private void serve() {
        long now = settings.monotonicMillis().getAsLong();
        GroupStateMachine loaded = new GroupStateMachine(table, settings.assignors(), settings.limits(), now);
        machine = loaded;
        getContext()
                .getLog()
                .atInfo()
                .addKeyValue("term", term)
                .log("Loaded {} groups from {} in term {}", table.groups().size(), replica, term);
        write(loaded.topicsChanged(topics(), now).records());
        whenReady.run();
    }

    private Behavior<ReplicaMessage> onMetadataChanged(MetadataChanged message) {
        TopicsSnapshot before = topics();
        boolean sameRights = metadataState
                .metadata()
                .security()
                .equals(message.state().metadata().security());
        metadataState = message.state();
        TopicsSnapshot now = topics();
        if (machine != null && !(sameRights && now.hasSameTopics(before))) {
            write(machine.topicsChanged(now, settings.monotonicMillis().getAsLong())
                    .records());
        } else if (machine == null && loadUntil != NO_OFFSET && loadedTo >= loadUntil && metadataState.caughtUp()) {
            serve();
        }
        return this;
    }

    private TopicsSnapshot topics() {
        return TopicsSnapshot.of(metadataState.metadata(), settings.authorizer());
    }

    // Requests.

    private Behavior<ReplicaMessage> onCoordinate(PartitionCommand.Coordinate request) {
        if (machine == null) {
            respondNotLeader(request);
            return this;
        }
        GroupCommand command;
        try {
            command = GroupJson.decodeCommand(request.request());
        } catch (IllegalArgumentException e) {
            getContext().getLog().warn("Received a group request that this version cannot decode", e);
            respond(
                    request,
                    new GroupReply.Rejected(
                            new ApiError.InvalidRequest("request", "is not supported by the coordinator")));
            return this;
        }
        GroupStateMachine.Decision decision =
                machine.handle(command, settings.monotonicMillis().getAsLong());
        GroupReply reply = decision.reply();
        if (command instanceof GroupCommand.Heartbeat heartbeat && !(reply instanceof GroupReply.Rejected)) {
            MemberKey member = new MemberKey(heartbeat.group(), heartbeat.memberId());
            Optional<DelayedHeartbeat> earlier = removeDelayedHeartbeat(member);
            write(decision.records());
            // only the member's latest heartbeat is delayed
            earlier.ifPresent(delayed -> afterCommit(delayed.request(), reply));
            if (!tryDelay(member, heartbeat.epoch(), request, reply)) {
                afterCommit(request, reply);
            }
        } else { // a stale heartbeat is rejected without affecting the delayed one
            write(decision.records());
            afterCommit(request, reply);
        }
        return this;
    }

    /**
     * Delays the response to a heartbeat if nothing has changed and the member is willing to wait. Returns whether it
     * did.
     */
    private boolean tryDelay(MemberKey member, long epoch, PartitionCommand.Coordinate request, GroupReply reply) {
        if (request.maxWaitMillis() <= 0
                || !(reply instanceof GroupReply.Assigned assigned)
                || assigned.memberEpoch() != epoch) {
            return false;
        }
        long wait = Math.min(request.maxWaitMillis(), assigned.heartbeatIntervalMillis());
        delayedHeartbeats.put(member, new DelayedHeartbeat(request, epoch));
        timers.startSingleTimer(member, new HeartbeatWaitExpired(member), Duration.ofMillis(wait));
        return true;
    }

    private Behavior<ReplicaMessage> onHeartbeatWaitExpired(HeartbeatWaitExpired message) {
        completeDelayedHeartbeat(message.member());
        return this;
    }

    private void completeDelayedHeartbeat(MemberKey member) {
        removeDelayedHeartbeat(member)
                .ifPresent(delayed ->
                        afterCommit(delayed.request(), machine().assigned(member.group(), member.memberId())));
    }

    private Optional<DelayedHeartbeat> removeDelayedHeartbeat(MemberKey member) {
        timers.cancel(member);
        return Optional.ofNullable(delayedHeartbeats.remove(member));
    }

    private Behavior<ReplicaMessage> onExpire() {
        timerAtMillis = Long.MAX_VALUE;
        if (machine != null) {
            write(machine.expire(settings.monotonicMillis().getAsLong()).records());
        }
        return this;
    }

    private static void respond(PartitionCommand.Coordinate request, GroupReply reply) {
        request.replyTo().tell(new PartitionReply.Coordinated(request.requestId(), GroupJson.encode(reply)));
    }

    private static void respondNotLeader(PartitionCommand.Coordinate request) {
        request.replyTo().tell(new PartitionReply.NotLeader(request.requestId(), OptionalInt.empty()));
    }

    // Writing.

    private void write(List<CoordinatorRecord> records) {
        if (!records.isEmpty()) {
            // Keep each group's records in one write. The records of all groups together, as after a topic deletion,
            // may exceed the replication message limit.
            Map<String, List<Bytes>> byGroup = new LinkedHashMap<>();
            records.forEach(record -> byGroup.computeIfAbsent(record.group(), group -> new ArrayList<>())
                    .add(GroupJson.encode(record)));
            byGroup.values()
                    .forEach(groupRecords ->
                            writeQueue.add(new PendingWrite(groupRecords, committed -> {}, errorFactory -> {})));
            for (CoordinatorRecord record : records) {
                if (record instanceof CoordinatorRecord.MemberRecord updated) {
                    MemberKey member = new MemberKey(updated.group(), updated.memberId());
                    DelayedHeartbeat delayed = delayedHeartbeats.get(member);
                    if (delayed != null && delayed.epoch() != updated.member().epoch()) {
                        completeDelayedHeartbeat(member);
                    }
                } else if (record instanceof CoordinatorRecord.MemberTombstone removed) {
                    completeDelayedHeartbeat(new MemberKey(removed.group(), removed.memberId()));
                }
            }
            writeNextBatch();
        }
        armTimer();
    }

    /** Responds after all pending records are committed, so that no client sees uncommitted state. */
    private void afterCommit(PartitionCommand.Coordinate request, GroupReply reply) {
        afterCommit(committed -> respond(request, reply), errorFactory -> request.replyTo()
                .tell(errorFactory.apply(request.requestId())));
    }

    private void afterCommit(LongConsumer then, Consumer<LongFunction<PartitionReply>> onFailure) {
        if (writeQueue.isEmpty() && inFlightWrites.isEmpty()) {
            then.accept(NO_OFFSET);
        } else {
            writeQueue.add(new PendingWrite(List.of(), then, onFailure));
        }
    }

    private void writeNextBatch() {
        if (!inFlightWrites.isEmpty()) {
            return;
        }
        while (!writeQueue.isEmpty() && writeQueue.getFirst().records().isEmpty()) {
            writeQueue.removeFirst().onCommit().accept(NO_OFFSET); // all earlier records are committed
        }
        if (writeQueue.isEmpty()) {
            return;
        }
        List<PendingWrite> next = new ArrayList<>();
        List<Bytes> records = new ArrayList<>();
        int bytes = 0;
        while (!writeQueue.isEmpty()
                && (next.isEmpty() || bytes + sizeOf(writeQueue.getFirst().records()) <= WRITE_BYTES_MAX)) {
            PendingWrite one = writeQueue.removeFirst();
            next.add(one);
            records.addAll(one.records());
            bytes += sizeOf(one.records());
        }
        inFlightWrites = next;
        Payload batch = GroupLog.encode(records, settings.wallMillis().getAsLong());
        writtenBytes = bytes;
        partition.tell(new PartitionCommand.ProduceInTerm(
                term, new PartitionCommand.Produce(++lastRequestId, batch, records.size(), replies)));
    }

    private static int sizeOf(List<Bytes> records) {
        return records.stream().mapToInt(Bytes::size).sum();
    }

    private Behavior<ReplicaMessage> onWritten(PartitionReply reply) {
        if (reply instanceof PartitionReply.Produced produced) {
            List<PendingWrite> committed = inFlightWrites;
            inFlightWrites = List.of();
            sinceCheckpointBytes += writtenBytes;
            writtenTo = produced.baseOffset() + produced.recordCount();
            committed.forEach(one -> one.onCommit().accept(produced.baseOffset()));
            checkpointIfDue();
            writeNextBatch();
            return this;
        }
        if (reply instanceof PartitionReply.Overloaded full) {
            failAllPending(id -> new PartitionReply.Overloaded(id, full.limitBytes()));
        } else if (reply instanceof PartitionReply.DiskFull) {
            failAllPending(PartitionReply.DiskFull::new);
        } else {
            failAllPending(NOT_COMMITTED);
            return Behaviors.stopped();
        }
        discardState(); // the state is ahead of the log
        timers.startSingleTimer(Load.INSTANCE, RETRY_DELAY);
        return this;
    }

    /** Writes the complete state if the log has grown enough, and then truncates the log before it. */
    private void checkpointIfDue() {
        if (checkpointing || sinceCheckpointBytes < Math.max(settings.checkpointBytes(), 4 * checkpointBytes)) {
            return;
        }
        checkpointing = true;
        sinceCheckpointBytes = 0;
        List<Bytes> records =
                machine().table().records().stream().map(GroupJson::encode).toList();
        checkpointBytes = records.stream().mapToLong(Bytes::size).sum();
        long[] begin = {records.isEmpty() ? writtenTo : NO_OFFSET};
        for (int from = 0, to; from < records.size(); from = to) {
            to = from + 1;
            for (int bytes = records.get(from).size(); to < records.size() && bytes < CHECKPOINT_CHUNK_BYTES; to++) {
                bytes += records.get(to).size();
            }
            List<Bytes> chunk = records.subList(from, to);
            writeQueue.add(new PendingWrite(
                    chunk, offset -> begin[0] = begin[0] == NO_OFFSET ? offset : begin[0], errorFactory -> {}));
        }
        afterCommit(
                committed -> {
                    checkpointing = false;
                    partition.tell(new PartitionCommand.DeleteRecordsBefore(
                            term, begin[0], settings.wallMillis().getAsLong()));
                },
                errorFactory -> checkpointing = false);
    }

    // Shutdown.

    private void failAllPending(LongFunction<PartitionReply> errorFactory) {
        List<PendingWrite> all = new ArrayList<>(inFlightWrites);
        all.addAll(writeQueue);
        inFlightWrites = List.of();
        writeQueue.clear();
        all.forEach(one -> one.onFailure().accept(errorFactory));
        delayedHeartbeats.forEach((member, delayed) -> {
            timers.cancel(member);
            respondNotLeader(delayed.request());
        });
        delayedHeartbeats.clear();
    }

    private Behavior<ReplicaMessage> onStop() {
        settings.view().unsubscribe(metadata);
        failAllPending(NOT_COMMITTED);
        return this;
    }

    private void armTimer() {
        long next = machine().nextDeadlineMillis().orElse(Long.MAX_VALUE);
        if (next < timerAtMillis) {
            timerAtMillis = next;
            long delay = Math.max(1, next - settings.monotonicMillis().getAsLong());
            timers.startSingleTimer(Expire.INSTANCE, Duration.ofMillis(delay));
        }
    }

    private GroupStateMachine machine() {
        return Optional.ofNullable(machine).orElseThrow(() -> new IllegalStateException("the log is not loaded yet"));
    }
}
