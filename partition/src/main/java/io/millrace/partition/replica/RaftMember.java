package io.millrace.partition.replica;

import akka.actor.typed.ActorRef;
import akka.actor.typed.DispatcherSelector;
import akka.actor.typed.javadsl.ActorContext;
import akka.actor.typed.javadsl.TimerScheduler;
import akka.persistence.typed.javadsl.Effect;
import akka.persistence.typed.javadsl.EffectFactories;
import io.millrace.partition.link.FrameReceiver;
import io.millrace.partition.log.SegmentedLog;
import io.millrace.partition.raft.Answer;
import io.millrace.partition.raft.Configuration;
import io.millrace.partition.raft.Input;
import io.millrace.partition.raft.LogPosition;
import io.millrace.partition.raft.Membership;
import io.millrace.partition.raft.Message;
import io.millrace.partition.raft.NodeId;
import io.millrace.partition.raft.Output;
import io.millrace.partition.raft.RaftCore;
import io.millrace.partition.raft.Role;
import io.millrace.partition.raft.Snapshot;
import io.millrace.partition.raft.TermHistory;
import io.millrace.partition.replica.ReplicaMessage.PeerMessage;
import java.nio.ByteBuffer;
import java.time.Duration;
import java.util.ArrayDeque;
import java.util.List;
import java.util.Optional;
import java.util.OptionalInt;
import java.util.Random;
import java.util.Set;
import java.util.function.Consumer;
import java.util.stream.Collectors;
import org.jspecify.annotations.Nullable;
import org.slf4j.event.Level;

/**
 * A running member of a Raft group. It executes the outputs of its {@link RaftCore} in the order that {@link Output}
 * requires. Part of {@link RaftActor}, which creates it once the log is open.
 */
final class RaftMember {

    private record FromPeer(PeerMessage message) implements RaftCommand.Internal {}

    private record FromLink(String process, ByteBuffer frame) implements RaftCommand.Internal {}

    private record Folded(@Nullable Snapshot snapshot, @Nullable Throwable failure) implements RaftCommand.Internal {}

    private record ProcessEnded(String process) implements RaftCommand.Internal {}

    private enum Deadline implements RaftCommand.Internal {
        REACHED
    }

    private final ActorContext<RaftCommand> actor;
    private final TimerScheduler<RaftCommand> timers;
    private final EffectFactories<TermAndVote, TermAndVote> effects;
    private final RaftGroup group;
    private final ReplicaContext context;
    private final ActorRef<RaftEvent> owner;
    private final ActorRef<LogWriter.Command> writer;
    private final RaftCore core;
    private final CachedLog log;
    private final Peers peers;
    private final FrameReceiver receiver;
    private final CampaignTurn campaigns;
    private final LogSender sender;
    private final InSyncWatch inSync = new InSyncWatch();

    /** Whether a leadership transfer is in progress, either requested or started by the member itself. */
    private boolean transferring;

    private RaftCommand.@Nullable TransferLeadership transfer;

    /** Proposals queued during a leadership transfer. */
    private final ArrayDeque<RaftCommand.Propose> held = new ArrayDeque<>();

    /** True from the start of building a snapshot until the log prefix has been deleted. */
    private boolean trimming;
    /** The index for the prefix truncation that follows the current one, or 0 if there is none. */
    private long trimNext;

    /** The last membership reported to the owner. */
    private Optional<Membership> toldMembership = Optional.empty();

    private boolean setAside;
    private boolean damaged;
    /** The last state reported to the metrics. */
    private boolean asleep;
    /** The previous value of the recovering flag, used to log its change once. */
    private boolean wasRecovering;
    /** Whether the partition is being reassigned away from this broker. */
    private boolean isToLeave;

    private long scheduledMillis = Long.MAX_VALUE;
    private Set<NodeId> watched = Set.of();
    private Set<NodeId> awaited = Set.of();

    /** @param state the state recovered from the journal */
    RaftMember(
            ActorContext<RaftCommand> actor,
            TimerScheduler<RaftCommand> timers,
            EffectFactories<TermAndVote, TermAndVote> effects,
            RaftGroup group,
            ReplicaContext context,
            ActorRef<RaftEvent> owner,
            ActorRef<LogWriter.Command> writer,
            TermAndVote state,
            LogWriter.Opened found) {
        this.actor = actor;
        this.timers = timers;
        this.effects = effects;
        this.group = group;
        this.context = context;
        this.owner = owner;
        this.writer = writer;
        SegmentedLog opened = found.log();
        this.log = new CachedLog(
                opened,
                group.offsets(),
                context.caches(),
                context.raft().inflightBytesMax(), // the local disk may lag as far as a follower may
                actor.getSystem().dispatchers().lookup(DispatcherSelector.fromConfig(ReplicaContext.LOG_DISPATCHER)),
                context.openLogs().entriesAhead(),
                context.openLogs().slices(),
                context.monotonicMillis());
        this.wasRecovering = state.recovering();
        this.core = new RaftCore(
                group.self(),
                found.start().map(Snapshot::configuration).orElse(Configuration.founding(group.founding())),
                context.raft(),
                state.toHardState(),
                new TermHistory(
                        opened.start(),
                        opened.termStarts(),
                        opened.lastPosition().index()),
                new Random(),
                context.monotonicMillis().getAsLong());
        ActorRef<RaftCommand> self = actor.getSelf();
        this.peers = new Peers(group.id(), context, actor.messageAdapter(PeerMessage.class, FromPeer::new));
        this.receiver = new FrameReceiver() {
            @Override
            public void received(String process, ByteBuffer frame) {
                self.tell(new FromLink(process, frame));
            }

            @Override
            public void ended(String process) {
                self.tell(new ProcessEnded(process));
            }
        };
        context.links().join(group.id().groupKey(), receiver);
        this.campaigns = new CampaignTurn(
                context.campaigns().newTurn(() -> self.tell(CampaignTurn.Came.INSTANCE)),
                !group.id().isOfMetadata(),
                context.raft().electionTimeoutMillisMax());
        this.sender = new LogSender(actor, timers, group, context, core, log, peers);
        context.openLogs().opened(group.id(), opened, problem -> self.tell(new RaftCommand.Damaged(problem)));
        owner.tell(new RaftEvent.Started(log, opened.lastPosition().index(), opened.nextOffset(), found.start()));
        schedule(core.deadlineMillis());
    }

    /** Returns whether the log is quarantined. The member then no longer participates in the group. */
    boolean isSetAside() {
        return setAside;
    }

    /**
     * Announces that this member is stopping. Its node stays reachable, so the others would otherwise keep waiting for
     * it as their leader.
     */
    void resign() {
        core.step(nowMillis(), new Input.Resign()).messages().forEach(peers::send);
    }

    void stop() {
        context.links().leave(group.id().groupKey(), receiver);
        campaigns.end();
        context.watch().watch(actor.getSelf(), Set.of(), Set.of());
        tellWhetherAsleep(false);
        log.ended();
    }

    /**
     * Handles a command.
     *
     * @return the state to persist and the actions to run afterwards
     */
    Effect<TermAndVote, TermAndVote> on(RaftCommand command) {
        if (command instanceof FromPeer fromPeer) {
            return onPeerMessage(fromPeer.message());
        } else if (command instanceof FromLink fromLink) {
            Message message = RaftMessageCodec.readSharing(fromLink.frame());
            peers.heard(fromLink.process(), message.from());
            return onMessage(message);
        } else if (command instanceof ProcessEnded ended) {
            return stepIf(core.leader()
                    .filter(leader -> !core.isQuiesced() && peers.isAt(ended.process(), leader))
                    .map(Input.PeerUnreachable::new));
        } else if (command instanceof RaftCommand.Deliver deliver) {
            return onPeerMessage(deliver.message());
        } else if (command instanceof RaftActor.FromLog fromLog) {
            return onLogEvent(fromLog.event());
        } else if (command instanceof RaftCommand.Propose propose) {
            return onPropose(propose);
        } else if (command instanceof LogSender.Event event) {
            return stepIf(sender.on(event));
        } else if (command instanceof RaftCommand.Trim trim) {
            return step(new Input.Trim(trim.index()));
        } else if (command instanceof Folded folded) {
            return onFolded(folded);
        } else if (command instanceof RaftCommand.Damaged found) {
            damaged = true;
            owner.tell(new RaftEvent.Damaged(found.problem()));
            return step(new Input.Damaged());
        } else if (command instanceof Deadline) {
            scheduledMillis = Long.MAX_VALUE;
            if (core.isCampaignDue(nowMillis())) {
                return stepIf(campaigns.ask(new Input.TimePassed(), nowMillis()));
            }
            lookWhoCanBeReached();
            Effect<TermAndVote, TermAndVote> effect = step(new Input.TimePassed());
            tellWhoIsBehind();
            return effect;
        } else if (command instanceof RaftCommand.SetMembers change) {
            return step(new Input.Members(change.voters(), change.learners()));
        } else if (command instanceof RaftCommand.SetTarget wish) {
            isToLeave = !wish.voters().isEmpty() && !wish.voters().contains(core.self());
            return step(new Input.Target(wish.voters()));
        } else if (command instanceof RaftCommand.TransferLeadership asked) {
            return ask(new Input.TransferLeadership(asked.target()), answer -> {
                if (answer instanceof Answer.TransferRefused refused) {
                    asked.replyTo().tell(new TransferOutcome.Refused(refused.reason()));
                } else {
                    transfer = asked;
                }
            });
        } else if (command instanceof RaftCommand.StepAside) {
            return step(new Input.StepAside());
        } else if (command instanceof RaftCommand.Campaign) {
            return stepIf(campaigns.ask(new Input.Campaign(), nowMillis()));
        } else if (command instanceof CampaignTurn.Came) {
            return stepIf(campaigns.came(nowMillis()));
        } else if (command instanceof RaftCommand.ReadIndex read) {
            return step(new Input.ReadIndex(read.readId()));
        } else if (command instanceof RaftCommand.BrokerUnreachable lost) {
            return hear(new Input.PeerUnreachable(new NodeId(lost.brokerId())));
        } else if (command instanceof RaftCommand.BrokerReachable found) {
            return hear(new Input.PeerReachable(new NodeId(found.brokerId())));
        } else if (command instanceof RaftCommand.GetStatus get) {
            get.replyTo().tell(core.status());
            return none();
        }
        return effects.unhandled();
    }

    /** Handles a notification from the failure detector. */
    private Effect<TermAndVote, TermAndVote> hear(Input reachability) {
        Effect<TermAndVote, TermAndVote> effect = step(reachability);
        tellWhoIsBehind();
        return effect;
    }

    /**
     * Updates a leader's view of which members are reachable, so that the group can quiesce without the unreachable
     * ones.
     */
    private void lookWhoCanBeReached() {
        if (!core.isLeaderIn(core.term())) {
            return;
        }
        for (NodeId member : core.membership().members().keySet()) {
            boolean canBeReached = member.equals(core.self()) || context.peers().isReachable(member.value());
            if (canBeReached == core.isUnreachable(member)) {
                Input news = canBeReached ? new Input.PeerReachable(member) : new Input.PeerUnreachable(member);
                performRest(core.step(nowMillis(), news)); // does not change term or vote
            }
        }
    }

    private void tellWhoIsBehind() {
        inSync.look(core, nowMillis()).ifPresent(owner::tell);
    }

    private Effect<TermAndVote, TermAndVote> onPeerMessage(PeerMessage received) {
        return peers.heard(received) ? onMessage(received.message()) : none();
    }

    private Effect<TermAndVote, TermAndVote> onMessage(Message message) {
        // Ignore granted pre-votes while waiting for an election permit. Other groups go first, and this member retries
        // later.
        boolean isLate = message instanceof Message.PreVoteResponse answer && answer.granted() && campaigns.isAwaited();
        return isLate || isBeyondRoom(message) ? none() : step(new Input.Received(asMuchAsFits(message)));
    }

    /**
     * Returns whether this is a leadership transfer to ignore because the disk is too full to accept records. The
     * leader picks another target next time.
     */
    private boolean isBeyondRoom(Message message) {
        return message instanceof Message.TimeoutNow
                && !group.id().isOfMetadata()
                && !context.disk().space().leadersTakeRecords();
    }

    /**
     * Strips the entries from an append request when the disk is full, leaving a heartbeat with the leader's commit
     * index. If this member also lacks the previous entry, the request is rewritten to follow the log start. The
     * entries count as lost in transit. The leader's in-flight window therefore stays full, so it neither considers
     * this member down nor keeps resending.
     */
    private Message asMuchAsFits(Message message) {
        boolean fits = group.id().isOfMetadata() || context.disk().space().followersTakeRecords();
        return !fits && message instanceof Message.AppendRequest request
                ? new Message.AppendRequest(
                        request.from(),
                        request.to(),
                        request.term(),
                        core.hasInLog(request.previous()) ? request.previous() : log.start(),
                        List.of(),
                        request.commitIndex())
                : message;
    }

    private Effect<TermAndVote, TermAndVote> onLogEvent(LogWriter.Event event) {
        if (event instanceof LogWriter.Durable durable) {
            // an older epoch may refer to entries that have since been truncated
            if (durable.epoch() == core.logEpoch()) {
                boolean wasBehind = log.isBehind();
                log.forced(durable.position().index());
                if (wasBehind && !log.isBehind()) {
                    owner.tell(new RaftEvent.CaughtUp());
                }
            }
            return step(new Input.Durable(durable.epoch(), durable.position()));
        } else if (event instanceof LogWriter.Trimmed trimmed) {
            var effect = step(new Input.Trimmed(trimmed.start()));
            trimmingEnded();
            return effect;
        }
        return effects.unhandled();
    }

    private Effect<TermAndVote, TermAndVote> onPropose(RaftCommand.Propose propose) {
        if (core.isTransferring()) {
            held.add(propose);
        } else {
            propose(propose);
        }
        return none();
    }

    /** Appends or rejects a proposal. Does not change term or vote. */
    private void propose(RaftCommand.Propose propose) {
        if (!core.mayPropose(propose.term())) {
            owner.tell(new RaftEvent.ProposalRefused(propose.proposalId(), propose.term()));
            return;
        }
        Output out =
                core.step(nowMillis(), new Input.Propose(propose.term(), propose.type(), List.of(propose.payload())));
        owner.tell(new RaftEvent.ProposalAppended(
                propose.proposalId(), out.append().get(out.append().size() - 1).index()));
        performRest(out);
    }

    /**
     * Truncates the log prefix. The snapshot is built concurrently with writes; only the final step runs on the writer.
     */
    private void trim(long index) {
        if (log.isInGrowingSegment(index)) {
            // lets the next truncation delete this segment even if nothing more is appended
            writer.tell(LogWriter.Roll.INSTANCE);
        }
        LogPosition position = log.trimmableTo(index);
        if (position.index() <= log.start().index()) {
            return;
        } else if (trimming) {
            trimNext = Math.max(trimNext, index);
            return;
        }
        trimming = true;
        actor.pipeToSelf(
                log.fold(
                        position,
                        Configuration.founding(group.founding()),
                        group.stateMachines().get(),
                        actor.getSystem()
                                .dispatchers()
                                .lookup(DispatcherSelector.fromConfig(ReplicaContext.TRIM_DISPATCHER))),
                Folded::new);
    }

    private void trimmingEnded() {
        trimming = false;
        long next = trimNext;
        trimNext = 0;
        if (next > 0) {
            trim(next);
        }
    }

    private Effect<TermAndVote, TermAndVote> onFolded(Folded folded) {
        Snapshot snapshot = folded.snapshot();
        if (snapshot != null) {
            writer.tell(new LogWriter.Trim(snapshot));
        } else {
            trimmingEnded();
            actor.getLog().warn("{} cannot truncate its log prefix", group.id(), folded.failure());
            LogDamage.in(folded.failure()).ifPresent(problem -> actor.getSelf().tell(new RaftCommand.Damaged(problem)));
        }
        return none();
    }

    // Executing outputs

    private Effect<TermAndVote, TermAndVote> none() {
        return effects.none();
    }

    private Effect<TermAndVote, TermAndVote> stepIf(Optional<Input> input) {
        return input.map(this::step).orElseGet(this::none);
    }

    private Effect<TermAndVote, TermAndVote> step(Input input) {
        return perform(core.step(nowMillis(), input));
    }

    private Effect<TermAndVote, TermAndVote> ask(Input question, Consumer<Answer> asker) {
        Output out = core.step(nowMillis(), question);
        out.answer().ifPresent(asker);
        return perform(out);
    }

    /**
     * Finishes a transfer. Queued proposals are appended or rejected in arrival order, so that no gap opens between
     * them.
     */
    private void endTransfer() {
        RaftCommand.TransferLeadership asked = transfer;
        if (asked != null) {
            transfer = null;
            boolean leads = core.isLeaderIn(core.term());
            asked.replyTo().tell(leads ? new TransferOutcome.TimedOut() : new TransferOutcome.HandedOver());
        }
        proposeHeld();
    }

    private void proposeHeld() {
        while (!held.isEmpty()) {
            propose(held.removeFirst());
        }
    }

    /** Executes an output in the order that {@link Output} requires. */
    private Effect<TermAndVote, TermAndVote> perform(Output out) {
        if (out.hardState().isPresent()) {
            TermAndVote next = TermAndVote.of(out.hardState().get());
            return effects.persist(next).thenRun(persisted -> {
                sayWhetherItHasItsVote(next.recovering());
                performRest(out);
            });
        }
        performRest(out);
        return none();
    }

    private void sayWhetherItHasItsVote(boolean recovering) {
        if (wasRecovering && !recovering) {
            boolean votes = core.membership().isVoter(core.self());
            actor.getLog().info("{} has caught up from the other replicas{}", group.id(), votes ? " and can vote" : "");
        }
        wasRecovering = recovering;
    }

    private void performRest(Output first) {
        if (!core.isLeaderIn(core.term())) {
            // reject them before the role change is reported: a definite failure is better than an unknown outcome
            proposeHeld();
        }
        ArrayDeque<Output> todo = new ArrayDeque<>();
        todo.add(first);
        while (!todo.isEmpty()) {
            Output out = todo.removeFirst();
            changeLog(out);
            tellOwner(out);
            out.messages().forEach(peers::send);
            for (Output.Replicate asked : out.replicate()) {
                sender.send(asked).ifPresent(sent -> todo.add(core.step(nowMillis(), sent)));
            }
            out.sendSnapshot().forEach(sender::send);
            writeLog(out);
            out.trimTo().ifPresent(index -> trim(index));
        }
        schedule(core.deadlineMillis());
        campaigns.endIfOver(core.isElecting(), nowMillis());
        schedule(campaigns.endsMillis());
        sender.letGo();
        if (core.mustDiscardLog() && !setAside) {
            setLogAside();
            return;
        }
        watch(core.watchedPeers(), core.awaitedPeers());
        tellWhetherAsleep(core.isQuiesced() && !damaged);
        boolean wasTransferring = transferring;
        transferring = core.isTransferring();
        if (transferring && !wasTransferring && transfer == null) {
            if (isToLeave) {
                actor.getLog().info("{} is transferring leadership because it is being reassigned to other brokers", group.id());
            } else {
                actor.getLog()
                        .warn("{} is transferring leadership because its disk is lagging or unfit for a leader", group.id());
            }
        } else if (!transferring && wasTransferring) {
            endTransfer();
        }
    }

    /**
     * Quarantines the log. The group has already removed this member's vote and will replicate everything to it after
     * the restart.
     */
    private void setLogAside() {
        actor.getLog().warn("{} is quarantining its corrupted log and will be rebuilt from the other replicas", group.id());
        setAside = true;
        context.openLogs().closed(group.id());
        writer.tell(LogWriter.SetAside.INSTANCE);
    }

    private void tellWhetherAsleep(boolean now) {
        if (asleep != now) {
            asleep = now;
            if (now) {
                log.rest();
            }
            context.metrics().asleep(group.id(), now);
        }
    }

    private void tellMembership() {
        Membership present = core.membership();
        if (core.isMembershipCommitted() && !toldMembership.equals(Optional.of(present))) {
            toldMembership = Optional.of(present);
            owner.tell(new RaftEvent.MembershipSettled(present));
        }
    }

    private void watch(Set<NodeId> present, Set<NodeId> absent) {
        if (!present.equals(watched) || !absent.equals(awaited)) {
            watched = present;
            awaited = absent;
            context.watch().watch(actor.getSelf(), brokers(present), brokers(absent));
        }
    }

    private static Set<Integer> brokers(Set<NodeId> nodes) {
        return nodes.stream().map(NodeId::value).collect(Collectors.toUnmodifiableSet());
    }

    private void changeLog(Output out) {
        out.install().ifPresent(snapshot -> {
            actor.getLog()
                    .info(
                            "{} is installing a snapshot at index {}",
                            group.id(),
                            snapshot.position().index());
            log.restartedAfter(snapshot);
            // Notify the owner before the files change. Otherwise a read that fails because of the reset would look
            // like a fault.
            owner.tell(new RaftEvent.SnapshotInstalled(snapshot));
            writer.tell(new LogWriter.Reset(core.logEpoch(), snapshot));
        });
        if (out.truncateFrom().isEmpty() && out.append().isEmpty()) {
            return;
        }
        out.truncateFrom().ifPresent(index -> {
            log.truncatedFrom(index);
            owner.tell(new RaftEvent.Truncated(index));
        });
        log.appended(out.append());
        owner.tell(new RaftEvent.Appended(out.append()));
    }

    /** Writes to the local log. This comes after sending, because the path through the followers' disks is longer. */
    private void writeLog(Output out) {
        if (out.truncateFrom().isPresent() || !out.append().isEmpty()) {
            writer.tell(new LogWriter.Write(core.logEpoch(), out.truncateFrom(), out.append()));
        }
    }

    private void tellOwner(Output out) {
        out.roleChange().ifPresent(change -> {
            OptionalInt leader =
                    change.leader().map(NodeId::value).map(OptionalInt::of).orElse(OptionalInt.empty());
            // Log at INFO only once a leader is known. When a broker dies, each of its partitions goes through several
            // intermediate states.
            actor.getLog()
                    .atLevel(leader.isPresent() ? Level.INFO : Level.DEBUG)
                    .addKeyValue("term", change.term())
                    .log(
                            "{} is {} in term {}, {}",
                            group.id(),
                            change.role(),
                            change.term(),
                            leader.isPresent() ? "led by broker " + leader.getAsInt() : "no leader known");
            if (change.role() == Role.LEADER) {
                context.metrics().elected();
            } else if (change.role() == Role.CANDIDATE) {
                context.metrics().campaigned();
            }
            owner.tell(new RaftEvent.RoleChanged(change.role(), change.term(), leader, change.lastIndex()));
            if (change.role() == Role.LEADER) {
                inSync.restart();
                tellWhoIsBehind();
            }
        });
        // must precede the commit event, because the leader uses it to decide whether a reassignment is complete
        tellMembership();
        out.committed().ifPresent(index -> owner.tell(new RaftEvent.Committed(index, core.hasAllCommittedEntries())));
        out.reads().forEach(read -> owner.tell(new RaftEvent.ReadIndexAnswered(read.readId(), read.outcome())));
    }

    /**
     * Schedules the single timer. It is reset only for an earlier deadline, because most deadlines are extended before
     * they expire.
     */
    private void schedule(long deadlineMillis) {
        if (deadlineMillis < scheduledMillis) {
            scheduledMillis = deadlineMillis;
            long delay = Math.max(0, deadlineMillis - nowMillis());
            timers.startSingleTimer(Deadline.REACHED, Duration.ofMillis(delay));
        }
    }

    private long nowMillis() {
        return context.monotonicMillis().getAsLong();
    }
}
