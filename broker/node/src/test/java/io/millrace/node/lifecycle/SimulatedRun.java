package io.millrace.node.lifecycle;

import akka.actor.typed.ActorRef;
import io.millrace.partition.hosting.ReplicaFailure;
import io.millrace.partition.hosting.ReplicaSupervisor;
import io.millrace.partition.replica.api.LeaderObserved;
import io.millrace.partition.replica.api.PartitionCommand;
import io.millrace.partition.replica.api.PartitionReply;
import io.millrace.partition.replica.api.ReplicaSummary;
import io.millrace.partition.routing.ReplicaId;
import io.millrace.partition.routing.ReplicaMessage;
import io.millrace.raft.log.LogSlice;
import io.millrace.raft.log.storage.Disk;
import io.millrace.raft.model.IdleState;
import io.millrace.raft.model.LogPosition;
import io.millrace.raft.runtime.CallbackRef;
import io.millrace.raft.runtime.RaftCommand;
import io.millrace.raft.sim.MemberSupervisor;
import io.millrace.raft.sim.SupervisedMember;
import java.util.ArrayList;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.OptionalInt;
import java.util.function.Function;

/** The model of a {@code PartitionActor}: one run of a replica, on top of a production Raft member. */
final class SimulatedRun implements MemberSupervisor {
    /** The end offset in the response to a read that the Raft simulator checks itself. */
    static final long CHECKED_ELSEWHERE = -1;

    private static final long POSTPONEMENT_MILLIS = 3_000;
    private static final int WRITES_MAX = 16;

    private enum Phase {
        CREATING,
        OPENING,
        OPEN,
        /** The Raft member has been asked to passivate. */
        PASSIVATING,
        /** The actor only rejects requests. */
        CLOSED,
        TERMINATED
    }

    private final SimulatedNode node;
    private final LifecycleCluster cluster;
    private final SimulatedTopic topic;
    private final ReplicaId id;
    private final SupervisedMember member;
    private final SimulatedMailbox mailbox;
    private final List<RaftCommand> deferred = new ArrayList<>();
    private final Map<Long, PartitionCommand.Produce> writes = new LinkedHashMap<>();
    private final List<PartitionCommand.Fetch> fetches = new ArrayList<>();

    private Phase phase = Phase.CREATING;
    private long term;
    private OptionalInt leader = OptionalInt.empty();
    private boolean serving;
    private boolean killed;
    private long lastWriteId;
    private long lastUseMillis = Long.MIN_VALUE;

    SimulatedRun(SimulatedNode node, SimulatedTopic topic) {
        this.node = node;
        this.cluster = node.cluster;
        this.topic = topic;
        this.id = topic.idOn(node.broker);
        this.member = topic.group.ownedBy(node.broker);
        this.mailbox = new SimulatedMailbox(node);
    }

    void start(ReplicaSupervisor.FirstCampaign campaign) {
        mailbox.addAfter(cluster.delayMicros(3_000), () -> {
            phase = Phase.OPENING;
            node.tell(new LifecycleEvent.Started(id));
            mailbox.addAfter(cluster.delayMicros(20_000), () -> open(campaign));
        });
    }

    private void open(ReplicaSupervisor.FirstCampaign campaign) {
        if (phase != Phase.OPENING) {
            return;
        }
        phase = Phase.OPEN;
        member.open(this);
        deferred.forEach(member::tell);
        if (campaign == ReplicaSupervisor.FirstCampaign.POSTPONED) {
            member.tell(new RaftCommand.PostponeCampaign(POSTPONEMENT_MILLIS));
        } else if (campaign == ReplicaSupervisor.FirstCampaign.AT_ONCE) {
            member.tell(RaftCommand.Campaign.INSTANCE);
        }
    }

    long lastUseMillis() {
        return lastUseMillis;
    }

    // Messages

    void tell(ReplicaMessage message) {
        cluster.check(phase != Phase.CREATING, topic, "a message is sent to an actor that does not exist yet");
        mailbox.add(() -> receive(message));
    }

    void onReachabilityChanged(int broker, boolean reachable) {
        mailbox.add(() -> {
            if (phase == Phase.OPEN || phase == Phase.PASSIVATING) {
                member.tell(new RaftCommand.ReachabilityChanged(broker, reachable));
            }
        });
    }

    private void receive(ReplicaMessage message) {
        if (message instanceof PartitionCommand.Request request) {
            onRequest(request);
        } else if (message instanceof ReplicaMessage.PeerMessage peer && phase == Phase.OPENING) {
            deferred.add(new RaftCommand.Deliver(peer.message()));
        } else if (message instanceof ReplicaMessage.PeerMessage peer && phase == Phase.OPEN) {
            member.tell(new RaftCommand.Deliver(peer.message()));
        } else if (message instanceof ReplicaMessage.Stop && phase != Phase.TERMINATED) {
            returnFetches();
            close();
            reportLeader();
            terminate(Optional.empty());
        }
    }

    private void onRequest(PartitionCommand.Request request) {
        cluster.check(
                killed || (phase != Phase.PASSIVATING && phase != Phase.TERMINATED),
                topic,
                "a request reaches a replica that was told to stop");
        if (request instanceof PartitionCommand.Produce) {
            cluster.check(request.requestId() > lastWriteId, topic, "a write has overtaken another one");
            lastWriteId = request.requestId();
            onUsed();
        }
        if (!serving) {
            reject(request);
        } else if (request instanceof PartitionCommand.Produce produce) {
            write(produce);
        } else if (request instanceof PartitionCommand.Fetch fetch) {
            fetch(fetch);
        } else {
            member.readEnd();
            request.replyTo()
                    .tell(new PartitionReply.Offsets(request.requestId(), 0, CHECKED_ELSEWHERE, Optional.empty()));
        }
    }

    private void write(PartitionCommand.Produce produce) {
        if (!disk().space().leadersAcceptRecords()) {
            produce.replyTo().tell(new PartitionReply.DiskFull(produce.requestId()));
            member.tell(RaftCommand.YieldLeadership.INSTANCE);
        } else if (writes.size() >= WRITES_MAX) {
            produce.replyTo().tell(new PartitionReply.Overloaded(produce.requestId(), 0));
        } else {
            long value = topic.group.nextValue();
            writes.put(value, produce);
            topic.group.append(node.broker, value);
        }
    }

    private void fetch(PartitionCommand.Fetch fetch) {
        long end = member.highWatermark();
        var response = new PartitionReply.Fetched(fetch.requestId(), LogSlice.EMPTY, 0, end);
        if (fetch.offset() < end) {
            onUsed();
            fetch.replyTo().tell(response);
            return;
        }
        fetches.add(fetch);
        mailbox.addAfter(fetch.maxWaitMillis() * 1_000, () -> {
            if (fetches.remove(fetch)) {
                fetch.replyTo().tell(response);
            }
        });
    }

    private void reject(PartitionCommand.Request request) {
        request.replyTo().tell(new PartitionReply.NotLeader(request.requestId(), leader));
    }

    private void returnFetches() {
        fetches.forEach(fetch -> node.request(topic, fetch));
        fetches.clear();
    }

    private void onUsed() {
        lastUseMillis = node.nowMillis();
    }

    // Passivation

    void check(LifecycleEffect.Check check) {
        mailbox.add(() -> {
            if (isIdle(check)) {
                member.tell(new RaftCommand.CheckIdle(
                        member.commitIndex(),
                        check.brokersAllowedToLag(),
                        false,
                        idle -> idle.ifPresent(state -> node.tell(new LifecycleEvent.FoundIdle(id, state)))));
            }
        });
    }

    void passivate(LifecycleEffect.Passivate request) {
        mailbox.add(() -> onPassivationRequest(request.check(), request.position()));
    }

    private void onPassivationRequest(LifecycleEffect.Check check, LogPosition position) {
        if (!isIdle(check) || position.index() != member.commitIndex()) {
            refuse();
            return;
        }
        phase = Phase.PASSIVATING;
        returnFetches();
        long end = member.highWatermark();
        long due = cleanupMillis();
        long settings = topic.cleanupSettings;
        Function<IdleState, ReplicaSummary> summarize =
                raft -> new ReplicaSummary(raft, 0, end, end, 0, 0, settings, ReplicaSummary.NEVER, due, due);
        member.tell(new RaftCommand.CheckIdle(
                position.index(),
                check.brokersAllowedToLag(),
                true,
                idle -> mailbox.add(() -> onRaftPassivated(idle.map(summarize)))));
    }

    private void onRaftPassivated(Optional<ReplicaSummary> summary) {
        if (phase == Phase.PASSIVATING && summary.isPresent()) {
            terminate(summary);
        } else {
            phase = phase == Phase.PASSIVATING ? Phase.OPEN : phase;
            refuse();
        }
    }

    private void refuse() {
        if (phase != Phase.TERMINATED) {
            node.tell(new LifecycleEvent.PassivationRefused(id));
        }
    }

    private boolean isIdle(LifecycleEffect.Check check) {
        return phase == Phase.OPEN && (check.urgent() || !cleanIfDue()) && writes.isEmpty() && !member.isReading();
    }

    /** Starts the cleanup if it is due, and returns whether it is. */
    boolean cleanIfDue() {
        boolean isDue = cleanupMillis() <= cluster.nowMillis();
        if (isDue) {
            mailbox.addAfter(cluster.delayMicros(200_000), () -> {
                if (phase == Phase.OPEN) {
                    topic.cleanupMillis.remove(node.broker);
                }
            });
        }
        return isDue;
    }

    private long cleanupMillis() {
        return topic.cleanupMillis.getOrDefault(node.broker, ReplicaSummary.NEVER);
    }

    // The end of the run

    void fail(ReplicaFailure.Kind kind) {
        mailbox.add(() -> {
            if (hasActor() && phase != Phase.CLOSED) {
                close();
                reportLeader();
                node.tell(new LifecycleEvent.RunFailed(id, new ReplicaFailure(kind, "injected")));
            }
        });
    }

    /** Ends the actor without a report. Its requests are rejected, which stands for the timeouts of their clients. */
    void kill() {
        mailbox.add(() -> {
            if (hasActor()) {
                killed = true;
                close();
                terminate(Optional.empty());
            }
        });
    }

    private boolean hasActor() {
        return phase != Phase.CREATING && phase != Phase.TERMINATED;
    }

    private void close() {
        phase = Phase.CLOSED;
        leader = OptionalInt.empty();
        stopServing();
        member.close();
    }

    private void stopServing() {
        serving = false;
        writes.values().forEach(write -> write.replyTo().tell(new PartitionReply.OutcomeUnknown(write.requestId())));
        writes.clear();
        fetches.forEach(this::reject);
        fetches.clear();
    }

    private void terminate(Optional<ReplicaSummary> summary) {
        phase = Phase.TERMINATED;
        mailbox.addAfter(
                cluster.delayMicros(10_000),
                () -> node.tell(new LifecycleEvent.Stopped(
                        id, summary.filter(it -> member.storeSummary(it.raft().last(), it.toBytes())))));
    }

    // The Raft member

    @Override
    public Disk disk() {
        return cluster.diskOf(node.broker);
    }

    @Override
    public boolean isReachable(int broker) {
        return node.isConnectedTo(broker);
    }

    @Override
    public void onRoleChanged(long newTerm, OptionalInt newLeader) {
        term = newTerm;
        leader = newLeader;
        stopServing();
        reportLeader();
    }

    @Override
    public void onServing() {
        serving = true;
        reportLeader();
    }

    @Override
    public void onAppended() {
        onUsed();
        if (cluster.isChaotic && cluster.random.nextInt(20) == 0) {
            topic.cleanupMillis.putIfAbsent(node.broker, cluster.nowMillis() + cluster.random.nextLong(60_000));
        }
    }

    @Override
    public void onAcknowledged(long value) {
        PartitionCommand.Produce write = writes.remove(value);
        if (write != null) {
            write.replyTo().tell(new PartitionReply.Produced(write.requestId(), 0, 1, false));
        }
    }

    private void reportLeader() {
        Optional<ActorRef<PartitionCommand>> self =
                serving ? Optional.of(new CallbackRef<>(this::tell)) : Optional.empty();
        node.tell(new LifecycleEvent.LeaderChanged(new LeaderObserved(id, term, leader, self, List.of())));
    }
}
