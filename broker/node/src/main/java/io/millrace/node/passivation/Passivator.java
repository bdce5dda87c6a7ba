package io.millrace.node.passivation;

import akka.actor.typed.Behavior;
import akka.actor.typed.eventstream.EventStream;
import akka.actor.typed.javadsl.AbstractBehavior;
import akka.actor.typed.javadsl.ActorContext;
import akka.actor.typed.javadsl.Behaviors;
import akka.actor.typed.javadsl.Receive;
import io.millrace.controller.metadata.TopicMetadata;
import io.millrace.controller.quorum.MetadataView;
import io.millrace.partition.replica.compaction.CompactionCheck;
import io.millrace.partition.replica.compaction.FrequentCheck;
import io.millrace.partition.routing.ReplicaId;
import io.millrace.raft.log.storage.DiskSpace;
import io.millrace.raft.passivation.Passivation.WakeReason;
import java.time.Duration;
import java.util.ArrayDeque;
import java.util.Collections;
import java.util.Deque;
import java.util.EnumMap;
import java.util.HashMap;
import java.util.HashSet;
import java.util.Iterator;
import java.util.Map;
import java.util.OptionalLong;
import java.util.Set;
import java.util.function.ToLongFunction;

/**
 * The actor that paces passivation on one broker. It asks the running replicas whether they are idle, looks for passive
 * ones whose cleanup is due, and wakes replicas in the order of their urgency, as far as the memory allows.
 */
final class Passivator extends AbstractBehavior<Passivator.Command> {
    private static final Duration TICK = Duration.ofMillis(250);
    /** A replica passivates at most two checks after its idle time has passed. */
    private static final int CHECKS_PER_IDLE_TIME = 4;
    /** Each passivation costs an fsync, so thousands at once would delay the busy partitions. */
    private static final int CHECKS_PER_TICK = 128;

    /** The maximum number of concurrent wake-ups for clients. Each takes an election. */
    private static final int WAKING_MAX = 128;
    /** The same for retention, compaction and repairs. */
    private static final int MAINTENANCE_WAKING_MAX = 16;

    sealed interface Command {}

    record WakeRequested(ReplicaProxy proxy, WakeReason reason) implements Command {}

    record Woken(ReplicaProxy proxy) implements Command {}

    /** The timers of proxies run here, so that they end when the broker stops. */
    record TimerExpired(Runnable task) implements Command {}

    private record MetadataChanged(MetadataView.State state) implements Command {}

    private record CleanupCheck(long nowMillis) implements Command {}

    private enum Tick implements Command {
        INSTANCE
    }

    private final ReplicaProxies proxies;
    private final Map<WakeReason, Deque<WakeRequested>> queues = new EnumMap<>(WakeReason.class);
    /** The requests that wait until the next tick, because another broker of their group is full. */
    private final Deque<WakeRequested> postponed = new ArrayDeque<>();

    private final Set<ReplicaProxy> waking = new HashSet<>();
    private final Set<ReplicaProxy> wakingForMaintenance = new HashSet<>();
    /** See {@link ReplicaProxy#wakeIfCleanupIsDue}. By topic id, for the current metadata. */
    private final Map<Long, OptionalLong> cleanupSettings = new HashMap<>();

    private Map<String, TopicMetadata> topics = Map.of();
    private Iterator<ReplicaProxy> unchecked = Collections.emptyIterator();
    private long checksStartMillis;

    static Behavior<Command> create(ReplicaProxies proxies) {
        return Behaviors.setup(context -> Behaviors.withTimers(timers -> {
            timers.startTimerWithFixedDelay(Tick.INSTANCE, TICK);
            return new Passivator(context, proxies);
        }));
    }

    private Passivator(ActorContext<Command> context, ReplicaProxies proxies) {
        super(context);
        this.proxies = proxies;
        this.checksStartMillis = proxies.resources.monotonicMillis().getAsLong();
        proxies.services.metadata().subscribe(context.messageAdapter(MetadataView.State.class, MetadataChanged::new));
        subscribe(CompactionCheck.class, CompactionCheck::nowMillis);
        subscribe(FrequentCheck.class, frequent -> frequent.check().nowMillis());
    }

    private <T> void subscribe(Class<T> event, ToLongFunction<T> nowMillis) {
        getContext()
                .getSystem()
                .eventStream()
                .tell(new EventStream.Subscribe<>(
                        event, getContext().messageAdapter(event, it -> new CleanupCheck(nowMillis.applyAsLong(it)))));
    }

    @Override
    public Receive<Command> createReceive() {
        return newReceiveBuilder()
                .onMessage(WakeRequested.class, request -> {
                    queueOf(request).addLast(request);
                    return wakeNext();
                })
                .onMessage(
                        Woken.class,
                        woken -> waking.remove(woken.proxy()) || wakingForMaintenance.remove(woken.proxy())
                                ? wakeNext()
                                : this)
                .onMessage(TimerExpired.class, timer -> {
                    timer.task().run();
                    return this;
                })
                .onMessage(MetadataChanged.class, this::onMetadataChanged)
                .onMessage(CleanupCheck.class, this::onCleanupCheck)
                .onMessageEquals(Tick.INSTANCE, this::onTick)
                .build();
    }

    private Deque<WakeRequested> queueOf(WakeRequested request) {
        return queues.computeIfAbsent(request.reason(), reason -> new ArrayDeque<>());
    }

    private Behavior<Command> wakeNext() {
        queues.forEach((reason, queue) -> {
            while (!queue.isEmpty() && admits(reason)) {
                wake(queue.removeFirst());
            }
        });
        return this;
    }

    private boolean admits(WakeReason reason) {
        Occupancy occupancy = proxies.occupancy();
        int window = Occupancy.wakeUpsMax(proxies.settings().activeReplicasMax());
        return switch (reason) {
            case PEER -> occupancy.isBelow(Occupancy.OVERFULL); // The peer's broker has paced this wake-up.
            case CLIENT -> occupancy.isBelow(Occupancy.FULL) && waking.size() < Math.min(WAKING_MAX, window);
            case MAINTENANCE ->
                occupancy.isBelow(Occupancy.FULL)
                        && wakingForMaintenance.size() < Math.min(MAINTENANCE_WAKING_MAX, window);
        };
    }

    private void wake(WakeRequested request) {
        ReplicaProxy proxy = request.proxy();
        boolean forPeer = request.reason() == WakeReason.PEER;
        if (!forPeer && !proxies.peersHaveCapacity(proxy.id)) {
            postponed.addLast(request);
        } else if (proxy.wake()) {
            proxies.wakeUps.increment();
            if (!forPeer) {
                (request.reason() == WakeReason.CLIENT ? waking : wakingForMaintenance).add(proxy);
            }
        }
    }

    private Behavior<Command> onTick() {
        long nowMillis = proxies.resources.monotonicMillis().getAsLong();
        if (!unchecked.hasNext() && nowMillis - checksStartMillis >= proxies.idleMillis() / CHECKS_PER_IDLE_TIME) {
            unchecked = proxies.running.iterator();
            checksStartMillis = nowMillis;
        }
        for (int i = 0; i < CHECKS_PER_TICK && unchecked.hasNext(); i++) {
            unchecked.next().check();
        }
        while (!postponed.isEmpty()) {
            queueOf(postponed.getLast()).addFirst(postponed.removeLast());
        }
        // On a full broker, clients would otherwise take every free place, and no record would expire.
        Deque<WakeRequested> maintenance = queues.get(WakeReason.MAINTENANCE);
        if (maintenance != null && !maintenance.isEmpty() && admits(WakeReason.MAINTENANCE)) {
            wake(maintenance.removeFirst());
        }
        return wakeNext();
    }

    /** Creates the proxies at once, so that passive replicas do not wait for those that must be opened. */
    private Behavior<Command> onMetadataChanged(MetadataChanged changed) {
        cleanupSettings.clear();
        if (changed.state().caughtUp()) {
            Map<String, TopicMetadata> before = topics;
            topics = changed.state().metadata().topics();
            topics.values().stream()
                    .filter(topic -> !topic.hasInternalName() && !topic.equals(before.get(topic.name())))
                    .forEach(this::createProxies);
        }
        return this;
    }

    private void createProxies(TopicMetadata topic) {
        for (int partition = 0; partition < topic.partitionCount(); partition++) {
            if (topic.hasReplicaOn(proxies.brokerId, partition)) {
                proxies.create(new ReplicaId(topic.name(), topic.id(), partition, proxies.brokerId));
            }
        }
    }

    private Behavior<Command> onCleanupCheck(CleanupCheck check) {
        DiskSpace space = proxies.resources.disk().space();
        Set<String> incomplete = proxies.services.incompleteJournals();
        for (ReplicaProxy proxy : proxies.all()) {
            if (proxies.running.contains(proxy)) {
                continue;
            }
            TopicMetadata topic = proxies.host.topicIfHosted(proxy.id).orElse(null);
            if (topic == null) {
                proxies.remove(proxy);
            } else if (!incomplete.isEmpty() && incomplete.contains(proxy.id.persistenceId())) {
                proxy.requestWake(WakeReason.MAINTENANCE);
            } else {
                proxy.wakeIfCleanupIsDue(check.nowMillis(), space, cleanupSettingsOf(proxy.id, topic));
            }
        }
        return this;
    }

    private OptionalLong cleanupSettingsOf(ReplicaId replica, TopicMetadata topic) {
        return cleanupSettings.computeIfAbsent(
                topic.id(),
                id -> proxies.isEligible(topic)
                        ? OptionalLong.of(proxies.host.spec(replica, topic).cleanupSettings())
                        : OptionalLong.empty());
    }
}
