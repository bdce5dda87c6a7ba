package io.millrace.requests.metrics;

import io.micrometer.core.instrument.Counter;
import io.micrometer.core.instrument.FunctionCounter;
import io.micrometer.core.instrument.Gauge;
import io.micrometer.core.instrument.MeterRegistry;
import io.micrometer.core.instrument.MultiGauge;
import io.micrometer.core.instrument.Tags;
import io.micrometer.core.instrument.Timer;
import io.micrometer.core.instrument.binder.jvm.ClassLoaderMetrics;
import io.micrometer.core.instrument.binder.jvm.JvmGcMetrics;
import io.micrometer.core.instrument.binder.jvm.JvmMemoryMetrics;
import io.micrometer.core.instrument.binder.jvm.JvmThreadMetrics;
import io.micrometer.core.instrument.binder.system.FileDescriptorMetrics;
import io.micrometer.core.instrument.binder.system.ProcessorMetrics;
import io.micrometer.core.instrument.binder.system.UptimeMetrics;
import io.micrometer.core.instrument.config.MeterFilter;
import io.micrometer.prometheusmetrics.PrometheusConfig;
import io.micrometer.prometheusmetrics.PrometheusMeterRegistry;
import io.millrace.coordinator.route.RouteCoordinator;
import io.millrace.coordinator.schema.SchemaCoordinator;
import io.millrace.node.capacity.CapacityRegistry;
import io.millrace.node.replicas.BrokerTiering;
import io.millrace.node.security.quota.StorageQuota;
import io.millrace.partition.replica.compaction.CompactionScheduler;
import io.millrace.protocol.standby.ClusterRole;
import io.millrace.raft.log.redo.RedoLog;
import io.millrace.raft.transport.PeerHealth;
import io.millrace.requests.health.CopierReports;
import java.time.Duration;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.CompletionStage;
import java.util.concurrent.Executor;
import java.util.concurrent.TimeUnit;
import java.util.function.IntConsumer;
import java.util.function.LongSupplier;
import java.util.function.Supplier;
import org.jspecify.annotations.Nullable;

/** All metrics of one broker. Thread-safe. */
public final class BrokerMetrics implements AutoCloseable {
    private static final long NANOS_PER_MILLI = 1_000_000;

    /** How long a scrape waits for new samples of the queues. It then reports the previous ones. */
    private static final long SAMPLE_WAIT_MILLIS = 1_000;

    private final PrometheusMeterRegistry registry = newRegistry();
    private final JvmGcMetrics gc = new JvmGcMetrics();
    private final TopicMeters topics;
    private final RequestMeters requests;
    private final SqsMeters sqs;
    private final ReplicaMeters replicas;
    private final ClientPortMeters clientPort = new ClientPortMeters(registry);
    private final CapacityRegistry capacities = new CapacityRegistry();
    private final CapacityMeters capacityMeters = new CapacityMeters(registry);
    private final OwnerMeters ownerMeters = new OwnerMeters(registry);
    private volatile Supplier<List<StorageQuota.Usage>> storage = List::of;
    private final Timer journalFsyncs;
    private volatile LongSupplier droppedLines = () -> 0;
    private volatile Runnable refreshStalls = () -> {};
    private volatile @Nullable BrokerGauges gauges;
    private final QueueMeters queueMeters = new QueueMeters(registry);
    private volatile @Nullable QueueSampler queues;

    /**
     * Creates the metrics.
     *
     * @param topicsMax the maximum number of topics with their own series
     */
    public BrokerMetrics(int topicsMax) {
        this.topics = new TopicMeters(registry, topicsMax);
        this.requests = new RequestMeters(registry, topics);
        this.sqs = new SqsMeters(registry);
        this.replicas = new ReplicaMeters(registry);
        this.journalFsyncs = fsyncTimer(
                registry, "millrace.hard.state.fsync", "Time to fsync one batch of Raft terms and votes (LevelDB).");
        FunctionCounter.builder("millrace.logging.dropped", this, metrics -> metrics.droppedLines.getAsLong())
                .description(
                        "Lines of the broker's own log that were dropped, because their destination did not keep up.")
                .register(registry);
        new JvmMemoryMetrics().bindTo(registry);
        gc.bindTo(registry);
        new JvmThreadMetrics().bindTo(registry);
        new ClassLoaderMetrics().bindTo(registry);
        new ProcessorMetrics().bindTo(registry);
        new UptimeMetrics().bindTo(registry);
        new FileDescriptorMetrics().bindTo(registry);
    }

    /** Omits the two standard meters whose names break the conventions that {@code promtool check metrics} enforces. */
    private static PrometheusMeterRegistry newRegistry() {
        Set<String> omitted = Set.of("system.cpu.count", "process.cpu.time");
        PrometheusMeterRegistry registry = new PrometheusMeterRegistry(PrometheusConfig.DEFAULT);
        registry.config().meterFilter(MeterFilter.deny(id -> omitted.contains(id.getName())));
        return registry;
    }

    public RequestMeters requests() {
        return requests;
    }

    public SqsMeters sqs() {
        return sqs;
    }

    public ReplicaMeters replicas() {
        return replicas;
    }

    public SchedulerMeters scheduler() {
        return new SchedulerMeters(registry);
    }

    public ShareMeters shares() {
        return new ShareMeters(registry);
    }

    /** Registers the series of each share group that this broker coordinates. */
    public void registerQueues(QueueProbe probe) {
        queues = new QueueSampler(probe, topics.topicsMax(), probe.nowMillis());
    }

    public TransactionMeters transactions() {
        return new TransactionMeters(registry);
    }

    /** Registers and returns the counter of evicted group offsets. */
    public IntConsumer offsetEvictionCounter() {
        return Counter.builder("millrace.group.offsets.evicted")
                .description("Unused offsets of consumer groups that this broker has deleted, because the groups of"
                        + " their creator were short of memory.")
                .register(registry)::increment;
    }

    public void registerTiering(BrokerTiering tiering) {
        new TieringMeters(registry, tiering).register();
    }

    public void registerStandby(Supplier<ClusterRole> role, CopierReports reports) {
        new StandbyMeters(registry, role, reports).register();
    }

    public void registerRoutes(RouteCoordinator routes) {
        RouteMeters.register(registry, routes);
    }

    public void registerSchemas(SchemaCoordinator schemas) {
        Gauge.builder("millrace.schemas", () -> schemas.size().schemas())
                .description("Schemas in the registry, including soft-deleted ones. 0 except on their coordinator.")
                .register(registry);
        Gauge.builder("millrace.schema.subjects", () -> schemas.size().subjects())
                .description("Subjects in the registry, including soft-deleted ones. 0 except on their coordinator.")
                .register(registry);
    }

    public void registerStorage(StorageQuota quota) {
        storage = quota::usages;
    }

    /** Returns the registry whose capacities get gauges and the health problem CAPACITY_LOW. */
    public CapacityRegistry capacities() {
        return capacities;
    }

    public TlsMeters tls() {
        return new TlsMeters(registry);
    }

    public ClientPortMeters clientPort() {
        return clientPort;
    }

    public OverloadMeters overload() {
        return new OverloadMeters(registry);
    }

    /** Registers and returns the counter of the coordinator records that cannot be replayed for a reason. */
    public Counter unreadableCoordinatorRecords(String reason) {
        return Counter.builder("millrace.coordinator.unreadable.records")
                .description(
                        "Records that a coordinator could not read: malformed, unknown_type, lost_payload or invariant.")
                .tag("reason", reason)
                .register(registry);
    }

    public void registerStalledWrites(LongSupplier count) {
        Gauge.builder("millrace.coordinator.stalled.writes", count::getAsLong)
                .description("Internal writes that have been failing for 30 s, up to 200 per coordinator.")
                .register(registry);
    }

    /** Registers the meters of the brokers that make no progress, and of the log lines that were dropped. */
    public void registerProgress(Supplier<Map<Integer, PeerHealth>> problems, LongSupplier droppedLines) {
        MultiGauge stalls = MultiGauge.builder("millrace.broker.stalled")
                .description(
                        "1 for each broker that makes no progress, with the cause. Every broker reports the others,"
                                + " because the stalled one may not respond.")
                .register(registry);
        refreshStalls = () -> {
            List<MultiGauge.Row<?>> rows = new ArrayList<>();
            rows.add(MultiGauge.Row.of(Tags.of("stalled_broker", "", "cause", ""), 0)); // The metric always exists.
            problems.get()
                    .forEach((id, health) -> rows.add(
                            MultiGauge.Row.of(Tags.of("stalled_broker", "" + id, "cause", health.problem()), 1)));
            stalls.register(rows, true);
        };
        this.droppedLines = droppedLines;
    }

    public void recordJournalFsync(long nanos) {
        journalFsyncs.record(nanos, TimeUnit.NANOSECONDS);
    }

    /** Registers the gauges for these sources. */
    public void registerGauges(BrokerGauges.Sources sources) {
        gauges = new BrokerGauges(registry, topics, sources);
    }

    public void registerCompaction(CompactionScheduler compaction) {
        FunctionCounter.builder("millrace.compaction.rounds", compaction, CompactionScheduler::rounds)
                .description("Rounds of log compaction that were completed.")
                .register(registry);
        FunctionCounter.builder("millrace.compaction.bytes", compaction, CompactionScheduler::bytes)
                .description("Bytes that log compaction has read and written.")
                .register(registry);
        FunctionCounter.builder("millrace.compaction.failures", compaction, CompactionScheduler::failures)
                .description("Rounds of log compaction that failed, or were skipped for lack of disk space.")
                .register(registry);
    }

    /** Removes the series of all topics other than the given ones. */
    public void retainTopics(Set<String> names) {
        topics.retain(names);
    }

    /** Samples the queues, and then calls {@link #scrape} on the executor. */
    public CompletionStage<String> sampleAndScrape(Executor executor) {
        QueueSampler sampler = queues;
        CompletableFuture<Void> sampled = sampler == null ? CompletableFuture.completedFuture(null) : sampler.refresh();
        return sampled.completeOnTimeout(null, SAMPLE_WAIT_MILLIS, TimeUnit.MILLISECONDS)
                .thenApplyAsync(done -> scrape(), executor);
    }

    /** Returns all metrics in the Prometheus text format, version 0.0.4. */
    public String scrape() {
        // A refresh removes each series and adds it again. A concurrent scrape would miss it, or fail on seeing it
        // twice.
        synchronized (registry) {
            BrokerGauges current = gauges;
            if (current != null) {
                current.refresh();
            }
            QueueSampler sampler = queues;
            if (sampler != null) {
                queueMeters.update(sampler.report());
            }
            refreshStalls.run();
            capacityMeters.refresh(capacities.fullest());
            ownerMeters.refreshShares(capacities.shares());
            ownerMeters.refreshStorage(storage.get());
            return registry.scrape();
        }
    }

    @Override
    public void close() {
        gc.close();
        registry.close();
    }

    static Timer fsyncTimer(MeterRegistry registry, String name, String description) {
        return timer(registry, name, description, 0.25, 0.5, 1, 2.5, 5, 10, 25, 100, 500);
    }

    /** Creates a histogram with these bucket bounds. */
    static Timer timer(MeterRegistry registry, String name, String description, double... millis) {
        return Timer.builder(name)
                .description(description)
                .serviceLevelObjectives(millis(millis))
                .register(registry);
    }

    private static Duration[] millis(double... bounds) {
        return Arrays.stream(bounds)
                .mapToObj(millis -> Duration.ofNanos((long) (millis * NANOS_PER_MILLI)))
                .toArray(Duration[]::new);
    }

    public void registerRedoLog(RedoLog redoLog) {
        Gauge.builder("millrace.log.redo.bytes", redoLog::sizeBytes)
                .description("Bytes written to the redo log since its last checkpoint.")
                .register(registry);
    }
}
