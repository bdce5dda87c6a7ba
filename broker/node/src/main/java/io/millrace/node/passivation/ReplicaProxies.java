package io.millrace.node.passivation;

import akka.actor.Cancellable;
import akka.actor.CoordinatedShutdown;
import akka.actor.typed.ActorRef;
import akka.actor.typed.ActorSystem;
import akka.actor.typed.javadsl.ActorContext;
import io.millrace.controller.metadata.ClusterMetadata;
import io.millrace.controller.metadata.FeatureRange;
import io.millrace.controller.metadata.TieringRules;
import io.millrace.controller.metadata.TopicMetadata;
import io.millrace.controller.quorum.MetadataView;
import io.millrace.node.capacity.CapacityUsage;
import io.millrace.node.config.LiveSettings;
import io.millrace.node.config.PassivationSettings;
import io.millrace.node.routing.LeaderView;
import io.millrace.node.storage.DataDirectory;
import io.millrace.partition.hosting.PassivationCheck;
import io.millrace.partition.hosting.ReplicaContext;
import io.millrace.partition.hosting.ReplicaOwner;
import io.millrace.partition.hosting.Scrubber;
import io.millrace.partition.metrics.LedPartitions;
import io.millrace.partition.replica.PendingStatusRequests;
import io.millrace.partition.replica.ReplicaSpec;
import io.millrace.partition.replica.api.LeaderObserved;
import io.millrace.partition.replica.api.PartitionCommand;
import io.millrace.partition.replica.api.PartitionStatus;
import io.millrace.partition.replica.api.ReplicaSummary;
import io.millrace.partition.replica.compaction.CompactionCheck;
import io.millrace.partition.routing.ReplicaId;
import io.millrace.partition.routing.ReplicaMessage;
import io.millrace.protocol.PartitionKey;
import io.millrace.raft.log.SegmentedLog;
import io.millrace.raft.log.cache.OpenLogs;
import io.millrace.raft.log.segment.OffsetReader;
import io.millrace.raft.log.storage.ReadOnlyStorage;
import io.millrace.raft.model.LogPosition;
import io.millrace.raft.passivation.Passivation.Phase;
import io.millrace.raft.passivation.Passivation.WakeReason;
import io.millrace.raft.routing.GroupKey;
import io.millrace.raft.transport.PeerId;
import java.io.IOException;
import java.nio.file.Path;
import java.time.Duration;
import java.util.Collection;
import java.util.Iterator;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.Set;
import java.util.concurrent.ConcurrentHashMap;
import java.util.concurrent.atomic.AtomicLong;
import java.util.concurrent.atomic.LongAdder;
import java.util.function.Consumer;
import java.util.function.ObjLongConsumer;
import java.util.function.Supplier;
import org.jspecify.annotations.Nullable;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/** The proxies of a broker's replicas, and the entry point of this package. Internal topics have none. Thread-safe. */
public final class ReplicaProxies {
    /** The prefix of the names under which other brokers address replicas. */
    public static final String SERVICE = "replica";

    private static final Logger LOG = LoggerFactory.getLogger(ReplicaProxies.class);
    private static final long IDLE_MILLIS_WHEN_CROWDED = 1_000;

    /** The part of the broker that runs replicas. */
    public interface Host {
        /** Returns the replica's topic if the replica belongs on this broker. */
        Optional<TopicMetadata> topicIfHosted(ReplicaId id);

        ReplicaSpec spec(ReplicaId id, TopicMetadata topic);

        boolean isBootstrapMember(ReplicaId id, TopicMetadata topic);

        /** Sends a message through the shard. Returns false if the shard does not run yet. */
        boolean sendToEntity(ReplicaId id, ReplicaMessage message);

        /** Reports a replica that need not be opened in the background. */
        void onFoundPassive(ReplicaId id);
    }

    /**
     * The other parts of the broker.
     *
     * @param cleanup returns a check of retention and compaction with the cluster's current time
     * @param incompleteJournals a live view of the persistence ids that have lost events
     */
    public record Services(
            LiveSettings settings,
            MetadataView metadata,
            LeaderView leaders,
            Consumer<LeaderObserved> observer,
            Supplier<CompactionCheck> cleanup,
            Set<String> incompleteJournals) {}

    private record PartitionCount(long metadataIndex, int partitions) {}

    final int brokerId;
    final Host host;
    final Services services;
    final ReplicaContext resources;
    final Set<ReplicaProxy> running = ConcurrentHashMap.newKeySet();
    final Map<Integer, Occupancy> peerOccupancy = new ConcurrentHashMap<>();
    final AtomicLong round = new AtomicLong();
    final LongAdder wakeUps = new LongAdder();

    private final Map<GroupKey, ReplicaProxy> proxies = new ConcurrentHashMap<>();
    private final ProxyContext context = new Context();
    private final ActorSystem<?> system;
    private final Path directory;
    private final StoredSummaries stored;
    private final ActorRef<ReportExchange.Command> exchange;
    private final ActorRef<Passivator.Command> passivator;
    private volatile PartitionCount count = new PartitionCount(-1, 0);

    /** Starts two children of {@code parent}. They do nothing until the metadata has caught up. */
    public ReplicaProxies(ActorContext<?> parent, Host host, Services services, ReplicaContext resources, PeerId self) {
        this.brokerId = self.brokerId();
        this.host = host;
        this.services = services;
        this.resources = resources;
        this.system = parent.getSystem();
        this.directory = DataDirectory.replicasIn(services.settings().get().dataDir());
        this.stored = new StoredSummaries(directory, resources.openLogs());
        this.exchange = parent.spawn(ReportExchange.create(this, self), "report-exchange");
        this.passivator = parent.spawn(Passivator.create(this), "passivator");
    }

    /** Sends a message to a local replica of a user's topic. Returns false if it was dropped. */
    public boolean send(ReplicaId to, ReplicaMessage message) {
        if (message instanceof ReplicaMessage.Delete) {
            return delete(to);
        }
        ReplicaProxy proxy = find(to.groupKey());
        if (proxy == null && !services.metadata().caughtUp() && message instanceof PartitionCommand.GetStatus request) {
            // Old metadata cannot show that a replica is new, so a proxy that is created now would open its log.
            PendingStatusRequests.respond(request, PartitionStatus.notRunning(to, "RECOVERING", null, 0));
            return true;
        }
        proxy = proxy == null ? create(to) : proxy;
        return proxy == null ? host.sendToEntity(to, message) : proxy.send(message);
    }

    /** Returns whether the replica's actors will delete its files. */
    private boolean delete(ReplicaId id) {
        ReplicaProxy proxy = find(id.groupKey());
        if (proxy == null || !proxy.id.equals(id)) {
            host.sendToEntity(id, ReplicaMessage.Delete.INSTANCE);
            return false;
        }
        boolean isRunning = remove(proxy);
        return proxy.phase() != Phase.PASSIVE && host.sendToEntity(id, ReplicaMessage.Delete.INSTANCE) && isRunning;
    }

    boolean remove(ReplicaProxy proxy) {
        proxies.remove(proxy.id.groupKey(), proxy);
        return proxy.remove();
    }

    /** Returns the owner for a replica that the shard is about to start, or empty if it must not start. */
    public Optional<ReplicaOwner> onEntityStarting(ReplicaId id) {
        ReplicaProxy proxy = create(id);
        return proxy != null && proxy.onEntityStarting() ? Optional.of(proxy) : Optional.empty();
    }

    /** Returns whether a replica is passive, or has only just begun to wake. */
    public boolean isPassive(ReplicaId id) {
        ReplicaProxy proxy = find(id.groupKey());
        return proxy != null && proxy.summary().isPresent();
    }

    /** Visits the passive replicas, each with the size of its log in bytes. */
    public void forEachPassive(ObjLongConsumer<ReplicaId> action) {
        for (ReplicaProxy proxy : all()) {
            passiveSummary(proxy).ifPresent(summary -> action.accept(proxy.id, summary.sizeBytes()));
        }
    }

    public long passiveCount() {
        return all().stream().filter(proxy -> proxy.phase() == Phase.PASSIVE).count();
    }

    public long wakeUpCount() {
        return wakeUps.sum();
    }

    public CapacityUsage usage() {
        return new CapacityUsage("active_replicas", running.size(), settings().activeReplicasMax(), "", 0);
    }

    /** Returns the logs of the passive replicas, for one pass of the scrubber. */
    public Iterator<Scrubber.PassiveLog> passiveLogs() {
        return all().stream()
                .<Scrubber.PassiveLog>map(proxy -> () -> passiveSummary(proxy)
                        .filter(ReplicaSummary::hasFiles)
                        .flatMap(summary -> openForReading(proxy, summary)))
                .iterator();
    }

    private static Optional<ReplicaSummary> passiveSummary(ReplicaProxy proxy) {
        return proxy.summary().filter(any -> proxy.phase() == Phase.PASSIVE);
    }

    private Optional<OpenLogs.OpenLog> openForReading(ReplicaProxy proxy, ReplicaSummary summary) {
        try {
            SegmentedLog log = SegmentedLog.open(
                    new ReadOnlyStorage(directory.resolve(proxy.id.group())),
                    resources.log(),
                    OffsetReader.recordBatches());
            if (log.lastPosition().equals(summary.raft().last()) && log.firstStoredOffset() <= summary.startOffset()) {
                return Optional.of(new OpenLogs.OpenLog(proxy.id, log, problem -> proxy.onDamage(summary, problem)));
            }
            log.abandon();
        } catch (IOException | RuntimeException e) {
            LOG.debug("Cannot read the log of {}", proxy.id, e); // The replica reports the error when it wakes.
        }
        proxy.onDamage(summary, null);
        return Optional.empty();
    }

    Collection<ReplicaProxy> all() {
        return proxies.values();
    }

    @Nullable ReplicaProxy find(GroupKey group) {
        return proxies.get(group);
    }

    /** Returns the replica's proxy, which may be new, or null if the replica does not belong on this broker. */
    @Nullable ReplicaProxy create(ReplicaId id) {
        ReplicaProxy known = find(id.groupKey());
        // This is read first, because the topic must be from metadata that has caught up.
        boolean caughtUp = services.metadata().caughtUp();
        TopicMetadata topic = known == null ? host.topicIfHosted(id).orElse(null) : null;
        if (topic == null) {
            return known;
        }
        ReplicaProxy proxy = proxies.computeIfAbsent(
                id.groupKey(),
                group -> new ReplicaProxy(
                        id,
                        context,
                        stored.take(id, () -> caughtUp ? summaryWithoutFiles(id, topic) : Optional.empty())));
        if (proxy.phase() == Phase.PASSIVE) {
            host.onFoundPassive(id);
            proxy.update();
            context.report(proxy);
        }
        return proxy;
    }

    /**
     * Having no files means "never written" only for a first member whose data directory is older than the partition.
     */
    private Optional<ReplicaSummary> summaryWithoutFiles(ReplicaId id, TopicMetadata topic) {
        boolean isNew = host.isBootstrapMember(id, topic)
                && topic.reassignment(id.partition()).isEmpty();
        return isNew && isEligible(topic) && partitionCount() > settings().eagerPartitions()
                ? Optional.of(ReplicaSummary.ofNewGroup(topic.replicas(id.partition())))
                : Optional.empty();
    }

    private int partitionCount() {
        ClusterMetadata metadata = services.metadata().current();
        PartitionCount known = count;
        if (known.metadataIndex() != metadata.appliedIndex()) {
            known = new PartitionCount(
                    metadata.appliedIndex(),
                    metadata.topics().values().stream()
                            .filter(topic -> !topic.hasInternalName())
                            .mapToInt(TopicMetadata::partitionCount)
                            .sum());
            count = known;
        }
        return known.partitions();
    }

    boolean isEnabled() {
        return services.metadata().current().featureLevel() >= FeatureRange.PASSIVATION;
    }

    /** The leader of a tiered partition uploads and deletes objects even if nothing is written. */
    boolean isEligible(TopicMetadata topic) {
        return isEnabled() && !TieringRules.isTiered(topic);
    }

    List<Integer> brokersOf(ReplicaId id) {
        return services.metadata()
                .current()
                .topic(id.topic())
                .filter(topic -> topic.id() == id.topicId() && topic.hasPartition(id.partition()))
                .map(topic -> topic.replicas(id.partition()))
                .orElse(List.of());
    }

    Occupancy occupancy() {
        return Occupancy.of(running.size(), settings().activeReplicasMax());
    }

    /** Returns whether the other brokers of the replica's group have memory for it. */
    boolean peersHaveCapacity(ReplicaId id) {
        return brokersOf(id).stream()
                .allMatch(broker ->
                        peerOccupancy.getOrDefault(broker, Occupancy.NORMAL).isBelow(Occupancy.FULL));
    }

    long idleMillis() {
        boolean isCrowded = occupancy() != Occupancy.NORMAL
                || peerOccupancy.values().stream().anyMatch(peer -> peer != Occupancy.NORMAL);
        return Math.min(settings().idleTime().toMillis(), isCrowded ? IDLE_MILLIS_WHEN_CROWDED : Long.MAX_VALUE);
    }

    PassivationSettings settings() {
        return services.settings().get().passivation();
    }

    private final class Context implements ProxyContext {
        private final AtomicLong heldBytes = new AtomicLong();

        @Override
        public long nowMillis() {
            return resources.monotonicMillis().getAsLong();
        }

        @Override
        public Cancellable schedule(long delayMillis, Runnable task) {
            return system.scheduler()
                    .scheduleOnce(
                            Duration.ofMillis(delayMillis),
                            () -> passivator.tell(new Passivator.TimerExpired(task)),
                            system.executionContext());
        }

        @Override
        public boolean isBrokerStopping() {
            return CoordinatedShutdown.get(system).getShutdownReason().isPresent();
        }

        @Override
        public AtomicLong heldBytes() {
            return heldBytes;
        }

        @Override
        public LedPartitions ledPartitions() {
            return resources.ledPartitions();
        }

        @Override
        public void observe(LeaderObserved observed) {
            services.observer().accept(observed);
        }

        @Override
        public @Nullable Integer leaderOf(ReplicaId replica) {
            return services.leaders()
                    .readyLeaderOf(new PartitionKey(replica.topicId(), replica.partition()))
                    .map(leader -> leader.broker().getAsInt())
                    .orElse(null);
        }

        @Override
        public List<Integer> brokersOf(ReplicaId replica) {
            return ReplicaProxies.this.brokersOf(replica);
        }

        @Override
        public boolean isEligible(ReplicaId replica) {
            return services.metadata().caughtUp()
                    && host.topicIfHosted(replica)
                            .filter(topic -> ReplicaProxies.this.isEligible(topic)
                                    && topic.target(replica.partition()).isEmpty())
                            .isPresent();
        }

        @Override
        public boolean mayOpen(ReplicaId replica, boolean forPeer) {
            if (!isEnabled()) {
                return true;
            } else if (host.topicIfHosted(replica)
                    .filter(TieringRules::isTiered)
                    .isPresent()) {
                return occupancy() == Occupancy.NORMAL; // It never passivates, so it must leave places for the others.
            }
            return forPeer
                    ? occupancy().isBelow(Occupancy.OVERFULL)
                    : occupancy().isBelow(Occupancy.FULL) && peersHaveCapacity(replica);
        }

        @Override
        public boolean start(ReplicaId replica, ReplicaMessage message) {
            return host.sendToEntity(replica, message);
        }

        @Override
        public PassivationCheck newCheck(Optional<LogPosition> stopAt) {
            return new PassivationCheck(services.cleanup().get(), idleMillis(), stopAt);
        }

        @Override
        public void report(ReplicaProxy proxy) {
            exchange.tell(new ReportExchange.Changed(proxy));
        }

        @Override
        public long round() {
            return round.get();
        }

        @Override
        public void requestWake(ReplicaProxy proxy, WakeReason reason) {
            passivator.tell(new Passivator.WakeRequested(proxy, reason));
        }

        @Override
        public void onWoken(ReplicaProxy proxy) {
            passivator.tell(new Passivator.Woken(proxy));
        }

        @Override
        public void onRunning(ReplicaProxy proxy, boolean isRunning) {
            if (isRunning) {
                running.add(proxy);
            } else {
                running.remove(proxy);
            }
        }
    }
}
