package io.millrace.partition.replica;

import static io.millrace.raft.RaftFixtures.TIMEOUT;
import static io.millrace.raft.RaftFixtures.batch;
import static io.millrace.raft.RaftFixtures.batchOf;

import akka.actor.testkit.typed.javadsl.ActorTestKit;
import akka.actor.testkit.typed.javadsl.TestProbe;
import akka.actor.typed.ActorRef;
import akka.actor.typed.ActorRefResolver;
import io.millrace.common.memory.MemoryPool;
import io.millrace.partition.hosting.PassivationCheck;
import io.millrace.partition.hosting.PassivationRequest;
import io.millrace.partition.hosting.ReplicaContext;
import io.millrace.partition.hosting.ReplicaFailure;
import io.millrace.partition.hosting.ReplicaSupervisor;
import io.millrace.partition.memory.ProducerMemory;
import io.millrace.partition.metrics.LedPartitions;
import io.millrace.partition.metrics.ReplicaMetrics;
import io.millrace.partition.producer.DedupBounds;
import io.millrace.partition.replica.api.CompactionPolicy;
import io.millrace.partition.replica.api.LeaderObserved;
import io.millrace.partition.replica.api.PartitionCommand;
import io.millrace.partition.replica.api.PartitionControl;
import io.millrace.partition.replica.api.PartitionRecovery;
import io.millrace.partition.replica.api.PartitionReply;
import io.millrace.partition.replica.api.PartitionSettings;
import io.millrace.partition.replica.api.PartitionStatus;
import io.millrace.partition.replica.api.ReplicaSummary;
import io.millrace.partition.replica.api.SegmentPolicy;
import io.millrace.partition.replica.compaction.CompactionCheck;
import io.millrace.partition.replica.remote.TieringPolicy;
import io.millrace.partition.routing.PeerRouter;
import io.millrace.partition.routing.ReplicaId;
import io.millrace.partition.routing.ReplicaMessage;
import io.millrace.protocol.FlushPolicy;
import io.millrace.protocol.OffsetGaps;
import io.millrace.protocol.record.RecordBatch;
import io.millrace.protocol.record.StoredRecord;
import io.millrace.protocol.standby.ClusterRole;
import io.millrace.raft.leader.RaftStatus;
import io.millrace.raft.log.LogSlice;
import io.millrace.raft.log.Retention;
import io.millrace.raft.log.cache.CacheBudget;
import io.millrace.raft.log.cache.OpenLogs;
import io.millrace.raft.log.segment.LogSettings;
import io.millrace.raft.log.storage.Disk;
import io.millrace.raft.log.storage.DiskSpace;
import io.millrace.raft.log.table.ReplicaTable;
import io.millrace.raft.model.IdleState;
import io.millrace.raft.model.LogPosition;
import io.millrace.raft.model.Payload;
import io.millrace.raft.model.RaftSettings;
import io.millrace.raft.runtime.ElectionLimiter;
import io.millrace.raft.runtime.RaftCommand;
import io.millrace.raft.runtime.ReassignmentThrottle;
import io.millrace.raft.transport.PeerTransport;
import io.millrace.testing.Await;
import java.io.IOException;
import java.io.UncheckedIOException;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.Optional;
import java.util.OptionalInt;
import java.util.Queue;
import java.util.Set;
import java.util.concurrent.ConcurrentHashMap;
import java.util.concurrent.ConcurrentLinkedQueue;
import java.util.concurrent.atomic.AtomicLong;
import java.util.concurrent.atomic.AtomicReference;
import java.util.function.Consumer;
import java.util.function.Function;
import java.util.function.IntFunction;

/**
 * A test fixture that runs the replicas of one partition in one actor system, with real actors and files and a network
 * that can be partitioned.
 */
public final class ReplicaGroup implements AutoCloseable {
    /** Timeouts long enough to keep the leader stable on a busy machine. */
    public static final RaftSettings STABLE_RAFT = new RaftSettings(50, 1_500, 3_000, 5, 1 << 20, 8 << 20, 64);

    /** The role in the metadata of each broker. */
    public final Map<Integer, ClusterRole> clusterRoles = new ConcurrentHashMap<>();

    private final ActorTestKit kit;
    private final IntFunction<Disk> disks;
    private final RaftSettings raft;
    private final Function<ReplicaId, Optional<TieringPolicy>> tiering;
    private OpenLogs openLogs = new OpenLogs();
    private final LedPartitions ledPartitions = new LedPartitions();
    private final long topicId;
    /** Read by each replica for the settings that can change at runtime. */
    volatile PartitionSettings settings;

    private final LogSettings logSettings;
    // Replicas read these fields from their own threads.
    private volatile FlushPolicy flush;
    private volatile Retention retention;
    /** The number of replicas in addition to the bootstrap brokers. */
    volatile int addedReplicas;

    private volatile int minInSync = 1;
    private volatile Optional<DedupBounds> dedup;
    volatile Optional<CompactionPolicy> compaction = Optional.empty();
    private volatile SegmentPolicy segments = SegmentPolicy.DEFAULT;
    /** The wall clock that leaders see. */
    final AtomicLong wallClockMillis = new AtomicLong(1_000_000);

    private final List<Integer> brokers;
    private final Map<Integer, ActorRef<ReplicaMessage>> running = new ConcurrentHashMap<>();
    private final Set<Integer> isolated = ConcurrentHashMap.newKeySet();
    private final Set<Integer> stopping = ConcurrentHashMap.newKeySet();
    private final TestProbe<LeaderObserved> observer;
    private final AtomicReference<Optional<LogPosition>> idleAt = new AtomicReference<>(Optional.empty());
    private final Queue<ReplicaSummary> summaries = new ConcurrentLinkedQueue<>();
    private final Set<List<?>> announced = ConcurrentHashMap.newKeySet();
    /** Shared by all brokers. A change affects only replicas started afterwards. */
    ReassignmentThrottle throttle = new ReassignmentThrottle(() -> ReassignmentThrottle.UNLIMITED);

    ReplicaMetrics metrics = ReplicaMetrics.NONE;
    static final long PRODUCER_STATE_BYTES = 1L << 30;

    private final Map<Integer, ProducerMemory> producerMemories = new ConcurrentHashMap<>();
    private long requestId;

    public ReplicaGroup(
            ActorTestKit kit, Path directory, long topicId, PartitionSettings settings, Integer... brokers) {
        this(
                kit,
                broker -> Disk.in(directory.resolve("broker-" + broker), () -> DiskSpace.NORMAL),
                STABLE_RAFT,
                topicId,
                settings,
                brokers);
    }

    /** @param disks returns each broker's disk, which must be the same after a restart */
    public ReplicaGroup(
            ActorTestKit kit,
            IntFunction<Disk> disks,
            RaftSettings raft,
            long topicId,
            PartitionSettings settings,
            Integer... brokers) {
        this(kit, disks, raft, topicId, settings, LogSettings.DEFAULT, brokers);
    }

    public ReplicaGroup(
            ActorTestKit kit,
            IntFunction<Disk> disks,
            RaftSettings raft,
            long topicId,
            PartitionSettings settings,
            LogSettings logSettings,
            Integer... brokers) {
        this(kit, disks, raft, topicId, settings, logSettings, Retention.FOREVER, brokers);
    }

    ReplicaGroup(
            ActorTestKit kit,
            IntFunction<Disk> disks,
            RaftSettings raft,
            long topicId,
            PartitionSettings settings,
            LogSettings logSettings,
            Retention retention,
            Integer... brokers) {
        this(kit, disks, raft, topicId, settings, logSettings, retention, Optional.empty(), brokers);
    }

    /** @param dedup the content deduplication limits, or empty to disable it */
    ReplicaGroup(
            ActorTestKit kit,
            IntFunction<Disk> disks,
            RaftSettings raft,
            long topicId,
            PartitionSettings settings,
            LogSettings logSettings,
            Retention retention,
            Optional<DedupBounds> dedup,
            Integer... brokers) {
        this(kit, disks, raft, topicId, settings, logSettings, retention, dedup, id -> Optional.empty(), brokers);
    }

    /** @param tiering is called from the replicas' threads, whenever they read their settings */
    public ReplicaGroup(
            ActorTestKit kit,
            IntFunction<Disk> disks,
            RaftSettings raft,
            long topicId,
            PartitionSettings settings,
            LogSettings logSettings,
            Retention retention,
            Optional<DedupBounds> dedup,
            Function<ReplicaId, Optional<TieringPolicy>> tiering,
            Integer... brokers) {
        this.tiering = tiering;
        this.dedup = dedup;
        this.logSettings = logSettings;
        this.flush = logSettings.flush();
        this.retention = retention;
        this.kit = kit;
        this.disks = disks;
        this.raft = raft;
        this.topicId = topicId;
        this.settings = settings;
        this.brokers = List.of(brokers);
        this.observer = kit.createTestProbe();
        // Start the first broker last, because it campaigns immediately and needs the others.
        for (int i = brokers.length - 1; i >= 0; i--) {
            start(brokers[i]);
        }
    }

    public ReplicaId id(int broker) {
        return new ReplicaId("orders", topicId, 0, broker);
    }

    /** Changes the topic's settings and notifies all running replicas. */
    void reconfigure(FlushPolicy newFlush, Retention newRetention, Optional<DedupBounds> newDedup) {
        flush = newFlush;
        retention = newRetention;
        dedup = newDedup;
        running.values().forEach(replica -> replica.tell(PartitionControl.Reconfigure.INSTANCE));
    }

    /** Changes the retention without a notification, then sends {@code Open} to all running replicas. */
    public void changeAndOpen(Retention newRetention) {
        retention = newRetention;
        running.values().forEach(replica -> replica.tell(ReplicaMessage.Open.INSTANCE));
    }

    public void setCompaction(Optional<CompactionPolicy> policy) {
        compaction = policy;
        reconfigure(flush, retention, dedup);
    }

    void reconfigureMinInSync(int replicas) {
        minInSync = replicas;
        reconfigure(flush, retention, dedup);
    }

    /** Returns a broker's producer memory, which has no effect until a test enforces a share. */
    ProducerMemory producerMemory(int broker) {
        return producerMemories.computeIfAbsent(
                broker,
                id -> new ProducerMemory(
                        new MemoryPool("replicated_state_bytes", PRODUCER_STATE_BYTES),
                        ProducerMemory.Limits.of(2 * PRODUCER_STATE_BYTES, 0, 120_000),
                        topic -> ""));
    }

    public void start(int broker) {
        ReplicaContext context = new ReplicaContext(
                disks.apply(broker),
                openLogs,
                ledPartitions,
                raft,
                logSettings,
                new CacheBudget(new CacheBudget.Limits(1 << 20, 1 << 20)),
                producerMemory(broker),
                () -> true,
                new Network(broker),
                PeerTransport.NONE,
                new ElectionLimiter(),
                throttle,
                metrics,
                () -> System.nanoTime() / 1_000_000,
                wallClockMillis::get);
        running.put(
                broker,
                kit.spawn(RestartingHost.create(
                        context.disk(),
                        onFailed -> PartitionActor.create(
                                () -> new ReplicaSpec(
                                        id(broker),
                                        brokers,
                                        brokers.contains(broker),
                                        (int) brokers.stream()
                                                        .filter(other -> other != broker)
                                                        .count()
                                                + addedReplicas,
                                        flush,
                                        retention,
                                        minInSync,
                                        dedup,
                                        compaction,
                                        segments,
                                        tiering.apply(id(broker)),
                                        OffsetGaps.NONE,
                                        PartitionRecovery.NONE),
                                () -> settings,
                                () -> clusterRoles.getOrDefault(broker, ClusterRole.INITIAL),
                                context,
                                new Supervisor(broker, onFailed)))));
    }

    /** Sends a reassignment to all running replicas. */
    void reassign(long index, Set<Integer> target, ActorRef<PartitionControl.Reassigned> replyTo) {
        running.values().forEach(replica -> replica.tell(new PartitionControl.Reassign(index, target, replyTo)));
    }

    public void stop(int broker) {
        ActorRef<ReplicaMessage> stopped = Objects.requireNonNull(running.remove(broker));
        kit.stop(stopped, TIMEOUT);
    }

    void delete(int broker) {
        stop(broker);
        try {
            disks.apply(broker).delete(id(broker));
        } catch (IOException e) {
            throw new UncheckedIOException(e);
        }
    }

    /** Isolates a broker from all others in both directions. */
    public void isolate(int broker) {
        isolated.add(broker);
    }

    public void reconnect(int broker) {
        isolated.remove(broker);
    }

    /** Returns the open logs of all brokers. */
    public OpenLogs openLogs() {
        return openLogs;
    }

    /** Returns the partitions led by any broker. */
    public LedPartitions ledPartitions() {
        return ledPartitions;
    }

    public ActorRef<ReplicaMessage> replica(int broker) {
        return Objects.requireNonNull(running.get(broker));
    }

    /** Returns the Raft actor of the replica's first run. */
    public ActorRef<RaftCommand> raft(int broker) {
        String path = replica(broker)
                .path()
                .child("$a")
                .child("raft")
                .toStringWithAddress(kit.system().address());
        return ActorRefResolver.get(kit.system()).resolveActorRef(path);
    }

    RaftStatus raftStatus(int broker) {
        TestProbe<RaftStatus> probe = kit.createTestProbe();
        raft(broker).tell(new RaftCommand.GetStatus(probe.getRef()));
        return probe.receiveMessage(TIMEOUT);
    }

    TestProbe<LeaderObserved> observer() {
        return observer;
    }

    /** Waits for a ready leader in a term after {@code afterTerm}. */
    public LeaderObserved awaitLeader(long afterTerm) {
        List<LeaderObserved> found = new ArrayList<>();
        observer.fishForMessage(TIMEOUT, seen -> {
            // A leader repeats its announcement when its in-sync replicas change.
            if (seen.leaderRef().filter(this::isRunning).isPresent()
                    && announced.add(List.of(seen.leaderRef(), seen.term()))
                    && seen.term() > afterTerm) {
                found.add(seen);
                return akka.actor.testkit.typed.javadsl.FishingOutcomes.complete();
            }
            return akka.actor.testkit.typed.javadsl.FishingOutcomes.continueAndIgnore();
        });
        return found.get(0);
    }

    /** While a test stops the replicas one by one, the remaining ones can elect a leader that then stops too. */
    private boolean isRunning(ActorRef<?> replica) {
        return running.values().stream()
                .anyMatch(host -> host.path().equals(replica.path().parent()));
    }

    public PartitionReply produce(ActorRef<? super PartitionCommand> to, String... values) {
        TestProbe<PartitionReply> probe = kit.createTestProbe();
        to.tell(new PartitionCommand.Produce(++requestId, batch(values), values.length, probe.getRef()));
        return probe.receiveMessage(TIMEOUT);
    }

    public PartitionReply produce(ActorRef<? super PartitionCommand> to, int recordCount, Payload batches) {
        TestProbe<PartitionReply> probe = kit.createTestProbe();
        to.tell(new PartitionCommand.Produce(++requestId, batches, recordCount, probe.getRef()));
        return probe.receiveMessage(TIMEOUT);
    }

    /** Sends or retries a batch of an idempotent producer. */
    PartitionReply produceAs(
            ActorRef<? super PartitionCommand> to, long producerId, int epoch, int baseSequence, String... values) {
        TestProbe<PartitionReply> probe = kit.createTestProbe();
        to.tell(new PartitionCommand.Produce(
                ++requestId, batchOf(producerId, epoch, baseSequence, values), values.length, probe.getRef()));
        return probe.receiveMessage(TIMEOUT);
    }

    public PartitionReply fetch(
            ActorRef<? super PartitionCommand> from, long offset, int maxBytes, long maxWaitMillis) {
        TestProbe<PartitionReply> probe = kit.createTestProbe();
        from.tell(new PartitionCommand.Fetch(++requestId, offset, maxBytes, 1, maxWaitMillis, probe.getRef()));
        return probe.receiveMessage(TIMEOUT);
    }

    public PartitionStatus status(int broker) {
        TestProbe<PartitionReply> probe = kit.createTestProbe();
        replica(broker).tell(new PartitionCommand.GetStatus(++requestId, probe.getRef()));
        return ((PartitionReply.Status) probe.receiveMessage(TIMEOUT)).status();
    }

    /** Reads all records, using as many fetches as needed. */
    public List<String> readAll(ActorRef<? super PartitionCommand> from) {
        return readAll(from, 0);
    }

    /** Reads all records from the given offset on. */
    List<String> readAll(ActorRef<? super PartitionCommand> from, long firstOffset) {
        List<String> values = new ArrayList<>();
        while (true) {
            long next = firstOffset + values.size();
            var fetched = (PartitionReply.Fetched) fetch(from, next, 1 << 20, 0);
            for (StoredRecord record : records(fetched.batches())) {
                if (record.offset() >= firstOffset + values.size()) {
                    values.add(Objects.requireNonNull(record.value()).toUtf8());
                }
            }
            if (firstOffset + values.size() >= fetched.highWatermark()) {
                return values;
            }
        }
    }

    public static List<StoredRecord> records(LogSlice slice) {
        List<StoredRecord> records = new ArrayList<>();
        for (RecordBatch batch : slice.batches()) {
            if (batch.recordCount() > batch.lastOffsetDelta()) {
                batch.validateRecords();
            } else {
                batch.validateStored();
            }
            batch.records().forEach(records::add);
        }
        return records;
    }

    @Override
    public void close() {
        List.copyOf(running.keySet()).forEach(this::stop);
    }

    /** Restarts a group's only replica with a table, in which it can store its summary. */
    void restartWith(ReplicaTable table) {
        close();
        openLogs = new OpenLogs(Optional.empty(), Optional.of(table));
        start(brokers.get(0));
    }

    /** Lets a group's only replica finish the cleanup that is due, and waits until it has passivated. */
    ReplicaSummary passivate(CompactionCheck cleanup) {
        Await.until("the replica has passivated", () -> {
            var check = new PassivationCheck(cleanup, false, Set.of());
            tellAll(idleAt.getAndSet(Optional.empty())
                    .<ReplicaMessage>map(at -> new PassivationRequest(check, at))
                    .orElse(check));
            return !summaries.isEmpty();
        });
        close();
        return summaries.remove();
    }

    private final class Supervisor implements ReplicaSupervisor {
        private final int broker;
        private final Consumer<ReplicaFailure> onFailed;

        Supervisor(int broker, Consumer<ReplicaFailure> onFailed) {
            this.broker = broker;
            this.onFailed = onFailed;
        }

        @Override
        public FirstCampaign firstCampaign() {
            return broker == brokers.get(0) ? FirstCampaign.AT_ONCE : FirstCampaign.AFTER_ELECTION_TIMEOUT;
        }

        @Override
        public void onLeaderObserved(LeaderObserved observed) {
            observer.getRef().tell(observed);
        }

        @Override
        public void onUsed() {}

        @Override
        public void onIdle(IdleState state) {
            idleAt.set(Optional.of(state.last()));
        }

        @Override
        public void onPassivationRefused() {}

        @Override
        public void onPassivated(ReplicaSummary summary) {
            summaries.add(ReplicaSummary.fromBytes(summary.toBytes()).orElseThrow());
        }

        @Override
        public void onReturned(PartitionCommand command) {
            var request = (PartitionCommand.Request) command;
            request.replyTo().tell(new PartitionReply.NotLeader(request.requestId(), OptionalInt.empty()));
        }

        @Override
        public void onFailed(ReplicaFailure failure) {
            onFailed.accept(failure);
        }
    }

    /** One broker's view of the network. */
    private final class Network implements PeerRouter {
        private final int from;

        Network(int from) {
            this.from = from;
        }

        @Override
        public boolean send(ReplicaId to, ReplicaMessage message) {
            ActorRef<ReplicaMessage> ref = running.get(to.brokerId());
            if (ref == null || !isReachable(to.brokerId())) {
                return false;
            }
            ref.tell(message);
            return true;
        }

        @Override
        public boolean isReachable(int broker) {
            return !isolated.contains(from) && !isolated.contains(broker);
        }

        @Override
        public boolean isStopping(int broker) {
            return stopping.contains(broker);
        }
    }

    /** Changes the topic's segment limits on the running replicas. */
    void setSegments(SegmentPolicy policy) {
        segments = policy;
        running.values().forEach(replica -> replica.tell(PartitionControl.Reconfigure.INSTANCE));
    }

    public void tellAll(ReplicaMessage message) {
        running.values().forEach(replica -> replica.tell(message));
    }

    /** Makes all replicas consider a broker to be shutting down. */
    void announceShutdown(int broker) {
        stopping.add(broker);
    }
}
