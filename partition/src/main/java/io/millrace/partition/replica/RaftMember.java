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
 * A member of a Raft group whose log is open: performs what its {@link RaftCore} decides, in the order that {@link Output} demands.
 * Part of {@link RaftActor}.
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

    /** Leadership is being handed over: because somebody asked for it, or by the member's own decision. */
    private boolean transferring;

    private RaftCommand.@Nullable TransferLeadership transfer;

    /** Proposals that came during a transfer. */
    private final ArrayDeque<RaftCommand.Propose> held = new ArrayDeque<>();

    /** From when the snapshot is begun until the log's files are shorter. */
    private boolean trimming;
    /** How far the log may be trimmed after that; 0: no further. */
    private long trimNext;

    /** What the owner knows of it. */
    private Optional<Membership> toldMembership = Optional.empty();

    private boolean setAside;
    private boolean damaged;
    /** As it was told. */
    private boolean asleep;
    /** As it was said. */
    private boolean wasRecovering;
    /** Its partition is to be on other brokers. */
    private boolean isToLeave;

    private long scheduledMillis = Long.MAX_VALUE;
    private Set<NodeId> watched = Set.of();
    private Set<NodeId> awaited = Set.of();

    /** @param state what the journal has */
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
                context.raft().inflightBytesMax(), // the own disk may lag as far as another member's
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

    /** Whether its log is set aside: it takes part in nothing any more. */
    boolean isSetAside() {
        return setAside;
    }

    /** Its last words: the others are not to wait for a leader that is gone while its node is well. */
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

    /** @return what is to be persisted, and what is to be done then */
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

    /** From the failure detector. */
    private Effect<TermAndVote, TermAndVote> hear(Input reachability) {
        Effect<TermAndVote, TermAndVote> effect = step(reachability);
        tellWhoIsBehind();
        return effect;
    }

    /** So that a leader knows whom its group need not stay awake for. */
    private void lookWhoCanBeReached() {
        if (!core.isLeaderIn(core.term())) {
            return;
        }
        for (NodeId member : core.membership().members().keySet()) {
            boolean canBeReached = member.equals(core.self()) || context.peers().isReachable(member.value());
            if (canBeReached == core.isUnreachable(member)) {
                Input news = canBeReached ? new Input.PeerReachable(member) : new Input.PeerUnreachable(member);
                performRest(core.step(nowMillis(), news)); // changes no term and no vote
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
        // Who has waited in vain for others lets them elect first, and asks again then.
        boolean isLate = message instanceof Message.PreVoteResponse answer && answer.granted() && campaigns.isAwaited();
        return isLate || isBeyondRoom(message) ? none() : step(new Input.Received(asMuchAsFits(message)));
    }

    /** Who would refuse records for want of room does not take over leadership: whoever offers it tries another next time. */
    private boolean isBeyondRoom(Message message) {
        return message instanceof Message.TimeoutNow
                && !group.id().isOfMetadata()
                && !context.disk().space().leadersTakeRecords();
    }

    /**
     * Of what a leader sends to a member that has no room for entries, only the news: that it leads, and what is committed of the log up
     * to those entries; if this member lacks that as well, as if it came with the very first one. The rest counts as lost on the way. So
     * the leader's window fills and stays full, and the leader neither misses this member nor sends it the same again and again.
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
            if (durable.epoch() == core.logEpoch()) { // otherwise it may speak of entries that were cut off since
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

    /** Changes no term and no vote. */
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

    /** What stands for the entries is made beside the writing; only its last step is the writer's. */
    private void trim(long index) {
        if (log.isInGrowingSegment(index)) {
            writer.tell(LogWriter.Roll.INSTANCE); // so that the next trim finds it full, if nothing is added any more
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
            actor.getLog().warn("{} cannot trim its log", group.id(), folded.failure());
            LogDamage.in(folded.failure()).ifPresent(problem -> actor.getSelf().tell(new RaftCommand.Damaged(problem)));
        }
        return none();
    }

    // ---------------------------------------------------------------------------------------------------- performing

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

    /** What was held is proposed or refused in the order in which it came: between two proposals nothing may be missing. */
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

    /** The order matters: see {@link Output}. */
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
            actor.getLog().info("{} has what the others gave it{}", group.id(), votes ? ", and its vote" : "");
        }
        wasRecovering = recovering;
    }

    private void performRest(Output first) {
        if (!core.isLeaderIn(core.term())) {
            proposeHeld(); // refused, before the owner hears why: surely not done is better than unknown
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
                actor.getLog().info("{} hands leadership over: it moves to other brokers", group.id());
            } else {
                actor.getLog()
                        .warn("{} hands leadership over: its own disk lags, or is in no state to lead", group.id());
            }
        } else if (!transferring && wasTransferring) {
            endTransfer();
        }
    }

    /** The group has taken this member's vote, and gives it everything again when it is back. */
    private void setLogAside() {
        actor.getLog().warn("{} sets its damaged log aside, and is rebuilt from the other replicas", group.id());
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
                            "{} goes on from a snapshot at entry {}",
                            group.id(),
                            snapshot.position().index());
            log.restartedAfter(snapshot);
            // Before the files change: or a read that fails for that would look like a fault.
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

    /** Last: the way by others' disks is the longer one. */
    private void writeLog(Output out) {
        if (out.truncateFrom().isPresent() || !out.append().isEmpty()) {
            writer.tell(new LogWriter.Write(core.logEpoch(), out.truncateFrom(), out.append()));
        }
    }

    private void tellOwner(Output out) {
        out.roleChange().ifPresent(change -> {
            OptionalInt leader =
                    change.leader().map(NodeId::value).map(OptionalInt::of).orElse(OptionalInt.empty());
            // Who leads is worth a line; on the way there are several for each partition of a broker that dies.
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
        tellMembership(); // before what was committed with it: by that a leader judges whether a move is done
        out.committed().ifPresent(index -> owner.tell(new RaftEvent.Committed(index, core.hasAllCommittedEntries())));
        out.reads().forEach(read -> owner.tell(new RaftEvent.ReadIndexAnswered(read.readId(), read.outcome())));
    }

    /** One timer, moved only when something is due earlier than it: most deadlines move on before they come. */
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
