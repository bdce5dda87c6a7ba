package io.millrace.node.lifecycle;

import io.millrace.common.memory.MemoryPool;
import io.millrace.partition.hosting.ReplicaSupervisor;
import io.millrace.partition.replica.api.PartitionCommand;
import io.millrace.partition.replica.api.ReplicaSummary;
import io.millrace.partition.routing.ReplicaId;
import io.millrace.raft.runtime.CallbackRef;
import io.millrace.raft.sim.SimulatedBrokers;
import io.millrace.raft.sim.SupervisedMember;
import java.util.ArrayList;
import java.util.HashSet;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.Optional;
import java.util.OptionalInt;
import java.util.Set;
import java.util.TreeMap;

/**
 * The process of one broker in the {@link LifecycleSimulation}. It replaces the {@link ReplicaManager} and the
 * {@link EffectRunner} around a production {@link LifecycleCore}, and checks each effect. It takes no decision.
 */
final class SimulatedNode implements SimulatedBrokers.BrokerProcess, LifecycleCore.Probes {
    private static final long HELD_BYTES_MAX = 64 * 1_024;
    private static final long CLEANUP_INTERVAL_MILLIS = 5_000;
    private static final long DETECTION_MILLIS_MAX = 3_000;

    final LifecycleCluster cluster;
    final int broker;
    final SimulatedDirectory directory = new SimulatedDirectory(this);

    private final SimulatedMailbox mailbox = new SimulatedMailbox(this);
    private final LifecycleCore core;
    private final Map<SimulatedTopic, ReplicaAddress> addresses = new LinkedHashMap<>();
    private final Map<SimulatedTopic, SimulatedRun> runs = new LinkedHashMap<>();
    private final Set<SimulatedTopic> assigned = new HashSet<>();
    private final Set<SimulatedTopic> deleting = new HashSet<>();
    private final Set<SimulatedTopic> stopped = new HashSet<>();
    private final Map<Integer, SimulatedNode> peers = new TreeMap<>();

    /** When the failure detector will report each peer that has become silent. */
    private final Map<Integer, Long> detectionMillis = new TreeMap<>();

    private final long shardStartMillis;
    private BrokerConditions conditions;
    private long metadataVersion = -1;
    private long scheduledMillis = Long.MAX_VALUE;
    private long nextCleanupMillis;

    SimulatedNode(LifecycleCluster cluster, int broker) {
        this.cluster = cluster;
        this.broker = broker;
        this.shardStartMillis = cluster.nowMillis() + cluster.random.nextLong(500);
        this.conditions = cluster.conditionsOf(broker, false);
        this.core = new LifecycleCore(conditions, new MemoryPool("in_flight_bytes", HELD_BYTES_MAX), this);
    }

    // Events

    @Override
    public void tick() {
        mailbox.add(() -> {
            detectFailures();
            directory.sendChanges();
            if (cluster.random.nextInt(3) == 0) {
                applyConditions();
                checkCleanup();
                applyMetadata();
            }
        });
    }

    void tell(LifecycleEvent event) {
        mailbox.add(() -> step(event));
    }

    /** Sends a client's request to the replica's permanent address. */
    void request(SimulatedTopic topic, PartitionCommand.Request request) {
        addressOf(topic).tell(request);
    }

    /** Handles a message of another process, unless that is considered unreachable. */
    void receiveFrom(SimulatedNode sender, Runnable handler) {
        mailbox.add(() -> {
            if (sender.equals(peers.get(sender.broker))) {
                handler.run();
            }
        });
    }

    /** Applies the latest metadata before the next tick would. */
    void refreshMetadata() {
        mailbox.add(this::applyMetadata);
    }

    private void applyMetadata() {
        if (metadataVersion == cluster.metadataVersion) {
            return;
        }
        metadataVersion = cluster.metadataVersion;
        List<ReplicaId> removed = new ArrayList<>();
        List<LifecycleEvent.Assigned> current = new ArrayList<>();
        for (SimulatedTopic topic : cluster.allTopics) {
            ReplicaId id = topic.idOn(broker);
            if (topic.deleted && (assigned.remove(topic) || topic.group.isOnDiskOf(broker))) {
                removed.add(id);
            } else if (!topic.deleted && topic.brokers.contains(broker)) {
                Optional<ReplicaSummary> stored = assigned.add(topic) ? attach(topic) : Optional.empty();
                stopped.remove(topic);
                Optional.of(topic).filter(it -> it.recovery.stopped()).ifPresent(stopped::add);
                current.add(new LifecycleEvent.Assigned(id, topic.assignmentOn(broker), stored, false));
            }
        }
        if (isAlive()) { // The power may have failed while the replica table was read.
            step(new LifecycleEvent.AssignmentsChanged(removed, current));
        }
    }

    /** Subscribes to a new replica's Raft messages, and returns its summary like {@link StoredSummaries}. */
    private Optional<ReplicaSummary> attach(SimulatedTopic topic) {
        SupervisedMember member = topic.group.ownedBy(broker);
        member.onUndeliverable(message -> tell(new LifecycleEvent.RaftMessageArrived(topic.idOn(broker), message)));
        return member.isNew() && topic.isLazy && topic.kind == Assignment.Kind.ORDINARY
                ? Optional.of(ReplicaSummary.ofNewGroup(topic.brokers))
                : member.storedSummary().flatMap(ReplicaSummary::fromBytes);
    }

    private void applyConditions() {
        BrokerConditions latest = cluster.conditionsOf(broker, cluster.nowMillis() >= shardStartMillis);
        if (!latest.equals(conditions)) {
            conditions = latest;
            step(new LifecycleEvent.ConditionsChanged(latest));
        }
    }

    private void checkCleanup() {
        if (cluster.nowMillis() >= nextCleanupMillis) {
            nextCleanupMillis = cluster.nowMillis() + CLEANUP_INTERVAL_MILLIS;
            runs.values().forEach(SimulatedRun::cleanIfDue);
            step(new LifecycleEvent.CleanupTime(cluster.nowMillis()));
        }
    }

    /** Notices failures late, misses short ones, and sometimes suspects a healthy broker. */
    private void detectFailures() {
        for (int other : cluster.brokerIds) {
            SimulatedNode known = peers.get(other);
            SimulatedNode heard =
                    other != broker && cluster.brokers.canReach(broker, other) ? cluster.brokers.process(other) : null;
            if (heard != null) {
                detectionMillis.remove(other);
                if (known == null) {
                    onConnected(heard);
                } else if (!known.equals(heard) || (cluster.isChaotic && cluster.random.nextInt(2_000) == 0)) {
                    onLost(known);
                }
            } else if (known != null && isDetected(other)) {
                onLost(known);
            }
        }
    }

    private boolean isDetected(int silent) {
        long nowMillis = cluster.nowMillis();
        return nowMillis
                >= detectionMillis.computeIfAbsent(
                        silent, any -> nowMillis + cluster.random.nextLong(DETECTION_MILLIS_MAX));
    }

    private void onConnected(SimulatedNode peer) {
        peers.put(peer.broker, peer);
        directory.onConnected(peer);
        runs.values().forEach(run -> run.onReachabilityChanged(peer.broker, true));
        step(new LifecycleEvent.BrokerConnected(peer.broker));
    }

    private void onLost(SimulatedNode peer) {
        peers.remove(peer.broker);
        directory.onLost(peer);
        runs.values().forEach(run -> run.onReachabilityChanged(peer.broker, false));
        step(new LifecycleEvent.BrokerLost(peer.broker));
    }

    private void step(LifecycleEvent event) {
        if (event instanceof LifecycleEvent.Stopped ended) {
            runs.remove(cluster.topicOf(ended.id()));
        }
        List<LifecycleEffect> effects = core.step(nowMillis(), event);
        effects.forEach(this::perform);
        for (LifecycleEffect effect : effects) {
            if (effect instanceof LifecycleEffect.StateChanged changed) {
                openDirectPath(cluster.topicOf(changed.id()));
            }
        }
        scheduleDeadline();
    }

    private void scheduleDeadline() {
        long deadlineMillis = Math.min(core.deadlineMillis(), nowMillis() + 60_000);
        if (deadlineMillis < scheduledMillis) {
            scheduledMillis = deadlineMillis;
            mailbox.addAfter((deadlineMillis - nowMillis()) * 1_000 + cluster.delayMicros(10_000), () -> {
                if (scheduledMillis == deadlineMillis) {
                    scheduledMillis = Long.MAX_VALUE;
                    step(new LifecycleEvent.TimePassed());
                }
            });
        }
    }

    // Effects

    private void perform(LifecycleEffect effect) {
        if (effect instanceof LifecycleEffect.StateChanged changed) {
            onStateChanged(cluster.topicOf(changed.id()), changed.state());
        } else if (effect instanceof LifecycleEffect.Start start) {
            start(note(start.id(), effect), start.campaign());
        } else if (effect instanceof LifecycleEffect.Forward forward) {
            runOf(forward.id()).tell(forward.message());
        } else if (effect instanceof LifecycleEffect.Check check) {
            runOf(check.id()).check(check);
        } else if (effect instanceof LifecycleEffect.Passivate passivate) {
            runOf(passivate.check().id()).passivate(passivate);
        } else if (effect instanceof LifecycleEffect.Respond respond) {
            respond.request().replyTo().tell(respond.reply());
        } else if (effect instanceof LifecycleEffect.SendReports send) {
            sendReports(Objects.requireNonNull(peers.get(send.broker())), send.batch());
        } else if (effect instanceof LifecycleEffect.Claim claim) {
            SimulatedTopic topic = note(claim.id(), effect);
            cluster.check(!cluster.leadersAreFixed || directory.claims(topic), topic, "the leader has changed");
            directory.claim(topic, claim.term());
        } else if (effect instanceof LifecycleEffect.Disclaim disclaim) {
            SimulatedTopic topic = note(disclaim.id(), effect);
            cluster.check(!cluster.leadersAreFixed || !directory.claims(topic), topic, "the leader has withdrawn");
            directory.disclaim(topic, disclaim.term(), disclaim.leader());
        } else if (effect instanceof LifecycleEffect.DeleteFiles delete) {
            deleteFiles(cluster.topicOf(delete.id()));
        }
    }

    private SimulatedTopic note(ReplicaId id, Object what) {
        SimulatedTopic topic = cluster.topicOf(id);
        topic.note(cluster.nowMillis(), broker, what);
        return topic;
    }

    private void onStateChanged(SimulatedTopic topic, LifecycleState state) {
        ReplicaAddress address = addressOf(topic);
        LifecycleState before = address.state;
        topic.note(cluster.nowMillis(), broker, state);
        cluster.check(before.mayBecome(state), topic, "a transition is illegal");
        address.state = state;
        if (!state.hasDirectPath()) {
            address.setDirectPath(null);
        }
        if (state instanceof LifecycleState.Passive passive) {
            SupervisedMember member = topic.group.ownedBy(broker);
            cluster.check(!member.isOpen(), topic, "a passive replica runs");
            member.checkSummary(passive.stored().raft().last(), passive.stored().endOffset());
        }
        cluster.observer.onTransition(this, topic, before, state);
    }

    private void openDirectPath(SimulatedTopic topic) {
        ReplicaAddress address = addressOf(topic);
        if (address.state.hasDirectPath()) {
            address.setDirectPath(new CallbackRef<>(runOf(address.id)::tell));
        }
    }

    private void start(SimulatedTopic topic, ReplicaSupervisor.FirstCampaign campaign) {
        SimulatedRun run = new SimulatedRun(this, topic);
        cluster.check(runs.put(topic, run) == null, topic, "a replica has two runs");
        cluster.check(conditions.mayStart(), topic, "a replica starts before its shard");
        cluster.check(assigned.contains(topic) && !deleting.contains(topic), topic, "a deleted replica starts");
        cluster.check(!stopped.contains(topic), topic, "a replica starts during a recovery");
        long taken = runs.keySet().stream()
                .filter(it -> it.kind != Assignment.Kind.INTERNAL)
                .count();
        cluster.check(
                topic.kind == Assignment.Kind.INTERNAL || taken <= conditions.slots(),
                topic,
                "a replica starts without a slot");
        run.start(campaign);
    }

    private void deleteFiles(SimulatedTopic topic) {
        cluster.check(!runs.containsKey(topic), topic, "the files of a running replica are deleted");
        deleting.add(topic);
        mailbox.addAfter(cluster.delayMicros(50_000), () -> {
            topic.group.delete(broker);
            deleting.remove(topic);
            step(new LifecycleEvent.FilesDeleted(topic.idOn(broker)));
        });
    }

    private void sendReports(SimulatedNode peer, ReportBatch batch) {
        cluster.brokers.transmit(
                broker, peer.broker, () -> peer.receiveFrom(this, () -> peer.onReports(broker, batch)));
    }

    /** Like {@link ReportMessage#toBatch}, this drops the reports about replicas that have no address. */
    private void onReports(int sender, ReportBatch batch) {
        Map<ReplicaId, MemberReport> reports = new LinkedHashMap<>();
        batch.reports().forEach((id, report) -> {
            LifecycleState state = stateOf(cluster.topicOf(id));
            if (!(state instanceof LifecycleState.Absent || state instanceof LifecycleState.Deleting)) {
                reports.put(id.on(broker), report);
            }
        });
        step(new LifecycleEvent.ReportsReceived(
                sender, new ReportBatch(batch.round(), batch.response(), batch.status(), reports)));
    }

    // Queries

    @Override
    public long lastUseMillis(ReplicaId id) {
        return runOf(id).lastUseMillis();
    }

    @Override
    public OptionalInt leaderOf(ReplicaId id) {
        return directory.leaderOf(cluster.topicOf(id));
    }

    LifecycleState stateOf(SimulatedTopic topic) {
        return addressOf(topic).state;
    }

    Optional<SimulatedRun> findRun(SimulatedTopic topic) {
        return Optional.ofNullable(runs.get(topic));
    }

    boolean isConnectedTo(int other) {
        return peers.containsKey(other);
    }

    boolean isAlive() {
        return equals(cluster.brokers.process(broker));
    }

    boolean isResponsive() {
        return isAlive() && cluster.brokers.isResponsive(broker);
    }

    long nowMillis() {
        return cluster.brokers.nowMillis(broker);
    }

    private SimulatedRun runOf(ReplicaId id) {
        return findRun(cluster.topicOf(id)).orElseThrow(() -> new IllegalStateException(id + " has no run"));
    }

    private ReplicaAddress addressOf(SimulatedTopic topic) {
        return addresses.computeIfAbsent(
                topic, any -> new ReplicaAddress(topic.idOn(broker), new CallbackRef<>(this::onAddressed)));
    }

    private void onAddressed(ReplicaManager.Command command) {
        var message = (ReplicaManager.Addressed) command;
        mailbox.add(() -> {
            step(new LifecycleEvent.MessageArrived(message.address().id, message.command()));
            message.address().onHandled();
        });
    }

    @Override
    public String toString() {
        return "broker " + broker + " has " + conditions + " and runs "
                + runs.keySet().stream().map(topic -> topic.group.name()).toList();
    }
}
