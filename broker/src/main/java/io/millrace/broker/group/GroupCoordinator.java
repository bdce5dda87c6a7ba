package io.millrace.broker.group;

import akka.actor.typed.ActorRef;
import akka.actor.typed.Behavior;
import akka.actor.typed.PostStop;
import akka.actor.typed.PreRestart;
import akka.actor.typed.javadsl.AbstractBehavior;
import akka.actor.typed.javadsl.ActorContext;
import akka.actor.typed.javadsl.Behaviors;
import akka.actor.typed.javadsl.Receive;
import akka.actor.typed.javadsl.TimerScheduler;
import io.millrace.broker.Failure;
import io.millrace.broker.group.state.Fact;
import io.millrace.broker.group.state.GroupCommand;
import io.millrace.broker.group.state.GroupMachine;
import io.millrace.broker.group.state.GroupReply;
import io.millrace.broker.group.state.GroupTable;
import io.millrace.broker.group.state.Topics;
import io.millrace.controller.MetadataView;
import io.millrace.partition.raft.Payload;
import io.millrace.partition.replica.PartitionCommand;
import io.millrace.partition.replica.PartitionReply;
import io.millrace.partition.replica.ReplicaId;
import io.millrace.partition.replica.ReplicaMessage;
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
    private static final int CHECKPOINT_PIECE_BYTES = 100 << 10;
    private static final Duration RETRY_AFTER = Duration.ofMillis(100);
    private static final long NOWHERE = -1;
    /** The response for a write that may still be committed. The router decides whether the request can be retried. */
    private static final LongFunction<PartitionReply> NOT_COMMITTED = PartitionReply.OutcomeUnknown::new;

    private record Partition(PartitionReply reply) implements ReplicaMessage {}

    private record MetadataChanged(MetadataView.State state) implements ReplicaMessage {}

    private enum Load implements ReplicaMessage {
        INSTANCE
    }

    private enum Expire implements ReplicaMessage {
        INSTANCE
    }

    private record WaitedEnough(Waiter member) implements ReplicaMessage {}

    private record Waiter(String group, String memberId) {}

    private record Waiting(PartitionCommand.Coordinate request, long epoch) {}

    /**
     * Records and callbacks that wait for a commit.
     *
     * @param onCommit receives the base offset of the write, which is meaningful only if there are records
     * @param onFailure receives a factory for the error response
     */
    private record Decided(
            List<Bytes> facts, LongConsumer whenCommitted, Consumer<LongFunction<PartitionReply>> whenNot) {}

    private final TimerScheduler<ReplicaMessage> timers;
    private final ReplicaId replica;
    private final long term;
    private final ActorRef<PartitionCommand> partition;
    private final GroupCoordinatorSettings settings;
    private final Runnable whenReady;
    private final ActorRef<PartitionReply> replies;
    private final ActorRef<MetadataView.State> metadata;

    private MetadataView.State known;
    private GroupTable table = new GroupTable();
    /** Null while loading. */
    private @Nullable GroupMachine machine;

    private long loadedTo;
    private long loadUntil = NOWHERE;
    private long lastRequest;

    private final ArrayDeque<Decided> waitingToBeWritten = new ArrayDeque<>();
    private List<Decided> beingWritten = List.of();
    private long writtenBytes;
    private long writtenTo;
    private long sinceCheckpointBytes;
    private long checkpointBytes;
    private boolean checkpointing;
    private final Map<Waiter, Waiting> waiting = new HashMap<>();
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
        this.replies = context.messageAdapter(PartitionReply.class, Partition::new);
        this.metadata = context.messageAdapter(MetadataView.State.class, MetadataChanged::new);
        this.known = settings.view().state();
        settings.view().subscribe(metadata);
        load();
    }

    @Override
    public Receive<ReplicaMessage> createReceive() {
        return newReceiveBuilder()
                .onMessage(PartitionCommand.Coordinate.class, this::onCoordinate)
                .onMessage(PartitionCommand.class, this::onOther)
                .onMessage(Partition.class, this::onPartition)
                .onMessage(MetadataChanged.class, this::onMetadataChanged)
                .onMessage(WaitedEnough.class, this::onWaitedEnough)
                .onMessageEquals(Expire.INSTANCE, this::onExpire)
                .onMessageEquals(Load.INSTANCE, this::onLoad)
                .onSignal(PostStop.class, stopped -> onEnd())
                .onSignal(PreRestart.class, restarts -> onEnd())
                .build();
    }

    /** Forwards reads of the internal topic and other partition commands. */
    private Behavior<ReplicaMessage> onOther(PartitionCommand command) {
        partition.tell(command);
        return this;
    }

    private Behavior<ReplicaMessage> onPartition(Partition message) {
        PartitionReply reply = message.reply();
        if (reply.requestId() != lastRequest) {
            return this; // a response to a request from before the reload
        }
        return machine == null ? onLoaded(reply) : onWritten(reply);
    }

    // Loading.

    private void load() {
        forget();
        partition.tell(new PartitionCommand.GetOffsets(++lastRequest, replies));
    }

    /** Discards all state, so that it must be loaded from the log again. */
    private void forget() {
        machine = null;
        table = new GroupTable();
        loadUntil = NOWHERE;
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
            forget();
            timers.startSingleTimer(Load.INSTANCE, RETRY_AFTER);
            return this;
        }
        readOn();
        return this;
    }

    private void readOn() {
        if (loadedTo < loadUntil) {
            partition.tell(new PartitionCommand.Fetch(++lastRequest, loadedTo, READ_BYTES, 1, 0, replies));
        } else if (known.caughtUp()) {
            serve();
        }
    }

    private void serve() {
        long now = settings.monotonicMillis().getAsLong();
        GroupMachine loaded = new GroupMachine(table, settings.assignors(), settings.limits(), now);
        machine = loaded;
        getContext()
                .getLog()
                .atInfo()
                .addKeyValue("term", term)
                .log("Loaded {} groups from {} in term {}", table.groups().size(), replica, term);
        write(loaded.topicsChanged(Topics.of(known.metadata()), now).facts());
        whenReady.run();
    }

    private Behavior<ReplicaMessage> onMetadataChanged(MetadataChanged message) {
        Topics before = Topics.of(known.metadata());
        known = message.state();
        Topics now = Topics.of(known.metadata());
        if (machine != null && !now.hasSameAs(before)) {
            write(machine.topicsChanged(now, settings.monotonicMillis().getAsLong())
                    .facts());
        } else if (machine == null && loadUntil != NOWHERE && loadedTo >= loadUntil && known.caughtUp()) {
            serve();
        }
        return this;
    }

    // Requests.

    private Behavior<ReplicaMessage> onCoordinate(PartitionCommand.Coordinate request) {
        if (machine == null) {
            refuse(request);
            return this;
        }
        GroupCommand command;
        try {
            command = GroupJson.decodeCommand(request.request());
        } catch (IllegalArgumentException e) {
            getContext().getLog().warn("Received a group request that this version cannot decode", e);
            answer(
                    request,
                    new GroupReply.Refused(new Failure.InvalidRequest("request", "is not supported by the coordinator")));
            return this;
        }
        GroupMachine.Decision decision =
                machine.handle(command, settings.monotonicMillis().getAsLong());
        GroupReply reply = decision.reply();
        if (command instanceof GroupCommand.Heartbeat heartbeat && !(reply instanceof GroupReply.Refused)) {
            Waiter member = new Waiter(heartbeat.group(), heartbeat.memberId());
            Optional<Waiting> earlier = noLongerWaiting(member);
            write(decision.facts());
            // only the member's latest heartbeat is delayed
            earlier.ifPresent(waited -> whenAllIsCommitted(waited.request(), reply));
            if (!waits(member, heartbeat.epoch(), request, reply)) {
                whenAllIsCommitted(request, reply);
            }
        } else { // a stale heartbeat is rejected without affecting the delayed one
            write(decision.facts());
            whenAllIsCommitted(request, reply);
        }
        return this;
    }

    /**
     * Delays the response to a heartbeat if nothing has changed and the member is willing to wait. Returns whether it
     * did.
     */
    private boolean waits(Waiter member, long epoch, PartitionCommand.Coordinate request, GroupReply reply) {
        if (request.maxWaitMillis() <= 0
                || !(reply instanceof GroupReply.Assigned assigned)
                || assigned.memberEpoch() != epoch) {
            return false;
        }
        long wait = Math.min(request.maxWaitMillis(), assigned.heartbeatIntervalMillis());
        waiting.put(member, new Waiting(request, epoch));
        timers.startSingleTimer(member, new WaitedEnough(member), Duration.ofMillis(wait));
        return true;
    }

    private Behavior<ReplicaMessage> onWaitedEnough(WaitedEnough message) {
        wake(message.member());
        return this;
    }

    private void wake(Waiter member) {
        noLongerWaiting(member)
                .ifPresent(waited ->
                        whenAllIsCommitted(waited.request(), machine().assigned(member.group(), member.memberId())));
    }

    private Optional<Waiting> noLongerWaiting(Waiter member) {
        timers.cancel(member);
        return Optional.ofNullable(waiting.remove(member));
    }

    private Behavior<ReplicaMessage> onExpire() {
        timerAtMillis = Long.MAX_VALUE;
        if (machine != null) {
            write(machine.expire(settings.monotonicMillis().getAsLong()).facts());
        }
        return this;
    }

    private static void answer(PartitionCommand.Coordinate request, GroupReply reply) {
        request.replyTo().tell(new PartitionReply.Coordinated(request.requestId(), GroupJson.encode(reply)));
    }

    private static void refuse(PartitionCommand.Coordinate request) {
        request.replyTo().tell(new PartitionReply.NotLeader(request.requestId(), OptionalInt.empty()));
    }

    // Writing.

    private void write(List<Fact> facts) {
        if (!facts.isEmpty()) {
            // Keep each group's records in one write. The records of all groups together, as after a topic deletion,
            // may exceed the replication message limit.
            Map<String, List<Bytes>> byGroup = new LinkedHashMap<>();
            facts.forEach(fact -> byGroup.computeIfAbsent(fact.group(), group -> new ArrayList<>())
                    .add(GroupJson.encode(fact)));
            byGroup.values().forEach(ofOne -> waitingToBeWritten.add(new Decided(ofOne, committed -> {}, how -> {})));
            for (Fact fact : facts) {
                if (fact instanceof Fact.MemberIs is) {
                    Waiter member = new Waiter(is.group(), is.memberId());
                    Waiting waits = waiting.get(member);
                    if (waits != null && waits.epoch() != is.member().epoch()) {
                        wake(member);
                    }
                } else if (fact instanceof Fact.MemberGone gone) {
                    wake(new Waiter(gone.group(), gone.memberId()));
                }
            }
            writeOn();
        }
        armTimer();
    }

    /** Responds after all pending records are committed, so that no client sees uncommitted state. */
    private void whenAllIsCommitted(PartitionCommand.Coordinate request, GroupReply reply) {
        whenAllIsCommitted(
                committed -> answer(request, reply), how -> request.replyTo().tell(how.apply(request.requestId())));
    }

    private void whenAllIsCommitted(LongConsumer then, Consumer<LongFunction<PartitionReply>> whenNot) {
        if (waitingToBeWritten.isEmpty() && beingWritten.isEmpty()) {
            then.accept(NOWHERE);
        } else {
            waitingToBeWritten.add(new Decided(List.of(), then, whenNot));
        }
    }

    private void writeOn() {
        if (!beingWritten.isEmpty()) {
            return;
        }
        while (!waitingToBeWritten.isEmpty()
                && waitingToBeWritten.getFirst().facts().isEmpty()) {
            waitingToBeWritten.removeFirst().whenCommitted().accept(NOWHERE); // all earlier records are committed
        }
        if (waitingToBeWritten.isEmpty()) {
            return;
        }
        List<Decided> next = new ArrayList<>();
        List<Bytes> facts = new ArrayList<>();
        int bytes = 0;
        while (!waitingToBeWritten.isEmpty()
                && (next.isEmpty()
                        || bytes + sizeOf(waitingToBeWritten.getFirst().facts()) <= WRITE_BYTES_MAX)) {
            Decided one = waitingToBeWritten.removeFirst();
            next.add(one);
            facts.addAll(one.facts());
            bytes += sizeOf(one.facts());
        }
        beingWritten = next;
        Payload batch = GroupLog.encode(facts, settings.wallMillis().getAsLong());
        writtenBytes = bytes;
        partition.tell(new PartitionCommand.ProduceInTerm(
                term, new PartitionCommand.Produce(++lastRequest, batch, facts.size(), replies)));
    }

    private static int sizeOf(List<Bytes> facts) {
        return facts.stream().mapToInt(Bytes::size).sum();
    }

    private Behavior<ReplicaMessage> onWritten(PartitionReply reply) {
        if (reply instanceof PartitionReply.Produced produced) {
            List<Decided> committed = beingWritten;
            beingWritten = List.of();
            sinceCheckpointBytes += writtenBytes;
            writtenTo = produced.baseOffset() + produced.recordCount();
            committed.forEach(one -> one.whenCommitted().accept(produced.baseOffset()));
            checkpointIfDue();
            writeOn();
            return this;
        }
        if (reply instanceof PartitionReply.Overloaded full) {
            letGoOfAll(id -> new PartitionReply.Overloaded(id, full.limitBytes()));
        } else if (reply instanceof PartitionReply.DiskFull) {
            letGoOfAll(PartitionReply.DiskFull::new);
        } else {
            letGoOfAll(NOT_COMMITTED);
            return Behaviors.stopped();
        }
        forget(); // the state is ahead of the log
        timers.startSingleTimer(Load.INSTANCE, RETRY_AFTER);
        return this;
    }

    /** Writes the complete state if the log has grown enough, and then truncates the log before it. */
    private void checkpointIfDue() {
        if (checkpointing || sinceCheckpointBytes < Math.max(settings.checkpointBytes(), 4 * checkpointBytes)) {
            return;
        }
        checkpointing = true;
        sinceCheckpointBytes = 0;
        List<Bytes> facts =
                machine().table().facts().stream().map(GroupJson::encode).toList();
        checkpointBytes = facts.stream().mapToLong(Bytes::size).sum();
        long[] begin = {facts.isEmpty() ? writtenTo : NOWHERE};
        for (int from = 0, to; from < facts.size(); from = to) {
            to = from + 1;
            for (int bytes = facts.get(from).size(); to < facts.size() && bytes < CHECKPOINT_PIECE_BYTES; to++) {
                bytes += facts.get(to).size();
            }
            List<Bytes> piece = facts.subList(from, to);
            waitingToBeWritten.add(
                    new Decided(piece, offset -> begin[0] = begin[0] == NOWHERE ? offset : begin[0], how -> {}));
        }
        whenAllIsCommitted(
                committed -> {
                    checkpointing = false;
                    partition.tell(new PartitionCommand.TrimBefore(
                            term, begin[0], settings.wallMillis().getAsLong()));
                },
                how -> checkpointing = false);
    }

    // Shutdown.

    private void letGoOfAll(LongFunction<PartitionReply> how) {
        List<Decided> all = new ArrayList<>(beingWritten);
        all.addAll(waitingToBeWritten);
        beingWritten = List.of();
        waitingToBeWritten.clear();
        all.forEach(one -> one.whenNot().accept(how));
        waiting.forEach((member, waited) -> {
            timers.cancel(member);
            refuse(waited.request());
        });
        waiting.clear();
    }

    private Behavior<ReplicaMessage> onEnd() {
        settings.view().unsubscribe(metadata);
        letGoOfAll(NOT_COMMITTED);
        return this;
    }

    private void armTimer() {
        long next = machine().nextMillis().orElse(Long.MAX_VALUE);
        if (next < timerAtMillis) {
            timerAtMillis = next;
            long delay = Math.max(1, next - settings.monotonicMillis().getAsLong());
            timers.startSingleTimer(Expire.INSTANCE, Duration.ofMillis(delay));
        }
    }

    private GroupMachine machine() {
        return Optional.ofNullable(machine).orElseThrow(() -> new IllegalStateException("the log is not loaded yet"));
    }
}
