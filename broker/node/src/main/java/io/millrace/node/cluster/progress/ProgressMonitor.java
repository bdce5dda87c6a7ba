package io.millrace.node.cluster.progress;

import io.millrace.common.net.PeriodicTask;
import io.millrace.common.net.RunningClock;
import io.millrace.controller.metadata.ClusterMetadata;
import io.millrace.controller.quorum.MetadataView;
import io.millrace.node.storage.DataDirectory;
import io.millrace.raft.log.storage.DiskOperations;
import io.millrace.raft.log.storage.OutOfSpace;
import io.millrace.raft.transport.PeerConnections;
import io.millrace.raft.transport.PeerHealth;
import java.io.IOException;
import java.time.Duration;
import java.util.HashMap;
import java.util.Map;
import java.util.Optional;
import java.util.TreeMap;
import java.util.concurrent.Executor;
import java.util.concurrent.Executors;
import java.util.concurrent.ScheduledExecutorService;
import java.util.concurrent.atomic.AtomicBoolean;
import java.util.function.Consumer;
import org.jspecify.annotations.Nullable;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * The monitor of this broker's own progress. It measures the disk, the default dispatcher and the metadata, lets
 * {@link WithdrawalRules} decide, and announces the result to the other brokers. It has its own threads, and the one
 * that decides never waits for the disk. Thread-safe.
 */
public final class ProgressMonitor implements AutoCloseable {
    private static final Logger LOG = LoggerFactory.getLogger(ProgressMonitor.class);
    private static final Duration STEP_INTERVAL = Duration.ofMillis(200);

    /** The number of small test fsyncs per stall timeout. They reveal a hung disk even if the broker is idle. */
    private static final int PROBES_PER_TIMEOUT = 5;

    /**
     * The number of stall timeouts after which the dispatcher counts as stalled. It gets more time than the disk,
     * because tasks wait for seconds on a healthy broker that starts thousands of replicas.
     */
    private static final int DISPATCHER_TIMEOUTS = 3;

    /** The parts of the broker that the monitor observes. */
    public record Sources(
            DataDirectory directory, DiskOperations operations, PeerConnections peers, MetadataView metadata) {}

    private final Sources sources;
    private final Duration timeout;
    private final Consumer<Optional<String>> onServingChanged;
    private final WithdrawalRules rules;
    private final RunningClock clock = new RunningClock(System::nanoTime, STEP_INTERVAL.multipliedBy(2));
    private final AtomicBoolean taskPending = new AtomicBoolean();

    private final ScheduledExecutorService threads = Executors.newScheduledThreadPool(
            2, Thread.ofPlatform().name("progress-monitor").daemon().factory());

    private volatile @Nullable Executor dispatcher;
    private volatile @Nullable String diskError;
    private volatile PeerHealth own = PeerHealth.UNKNOWN;

    // Confined to step().
    private long diskWorkedMillis;
    private long taskSubmittedMillis;
    private String stall = "";

    /**
     * Starts the monitor.
     *
     * @param timeout the setting {@code cluster.stall-timeout}
     * @param onServingChanged receives the reason when the broker must stop serving clients, and empty when it may
     *     resume; must not block
     */
    public ProgressMonitor(Sources sources, Duration timeout, Consumer<Optional<String>> onServingChanged) {
        this.sources = sources;
        this.timeout = timeout;
        this.onServingChanged = onServingChanged;
        this.rules = new WithdrawalRules(timeout.toMillis());
        var _ = PeriodicTask.retrying("disk-probe", this::probeDisk)
                .start(threads, timeout.dividedBy(PROBES_PER_TIMEOUT));
        var unusedToo =
                PeriodicTask.retrying("progress-check", this::step).start(threads, Duration.ZERO, STEP_INTERVAL);
    }

    /**
     * Starts to watch the dispatcher and the metadata too. Both are slow while a broker starts, so watching them
     * earlier could make a healthy broker withdraw.
     *
     * @param afterProgress runs a task when the default dispatcher has shown that it is not stuck
     */
    public void onReady(Executor afterProgress) {
        dispatcher = afterProgress;
    }

    /** Returns the brokers that report a problem with their progress, including this one, by id. */
    public Map<Integer, PeerHealth> problems() {
        Map<Integer, PeerHealth> all = new TreeMap<>(sources.peers.health());
        all.put(sources.peers.self().brokerId(), own);
        all.values().removeIf(health -> health.problem().isEmpty());
        return all;
    }

    /** Returns how many disk operations have taken about a second or more. */
    public long slowDiskOperations() {
        return sources.operations.slowOperations();
    }

    /** Returns whether the last small fsync failed, for another reason than a full disk. */
    public boolean isDiskFailing() {
        return diskError != null;
    }

    private void probeDisk() {
        try {
            sources.operations.run(sources.directory::probe);
            diskError = null;
        } catch (IOException e) {
            diskError = OutOfSpace.isCauseOf(e) ? null : String.valueOf(e.getMessage());
        }
    }

    private void step() {
        boolean served = rules.mayServe();
        long nowMillis = clock.millis();
        ClusterMetadata metadata = sources.metadata.current();
        rules.step(
                nowMillis,
                new WithdrawalRules.Observation(
                        delayMillis(nowMillis),
                        dispatcher == null ? Long.MAX_VALUE : metadata.appliedIndex(),
                        healthyPeers(),
                        metadata.quorum().voters(),
                        metadata.brokers().keySet()));
        announce(new PeerHealth(rules.status(), metadata.appliedIndex(), problem()));
        if (served != rules.mayServe()) {
            onServingChanged.accept(served ? Optional.of(own.problem()) : Optional.empty());
        }
    }

    /** Returns how long the broker has made no progress, and records the cause of a stall. */
    private long delayMillis(long nowMillis) {
        String error = diskError;
        diskWorkedMillis = error == null ? nowMillis : diskWorkedMillis;
        long diskMillis = Math.max(nowMillis - diskWorkedMillis, sources.operations.oldestAgeMillis(nowMillis));
        Executor watched = dispatcher;
        if (watched == null || !taskPending.getAndSet(true)) {
            taskSubmittedMillis = nowMillis;
            if (watched != null) {
                watched.execute(() -> taskPending.set(false));
            }
        }
        long dispatcherMillis = (nowMillis - taskSubmittedMillis) / DISPATCHER_TIMEOUTS;
        if (diskMillis >= timeout.toMillis()) {
            stall = "the disk of " + sources.directory.path().toAbsolutePath().normalize()
                    + (error == null ? " does not respond" : " fails: " + error);
        } else if (dispatcherMillis >= timeout.toMillis()) {
            stall = "its actors do not run";
        }
        return Math.max(diskMillis, dispatcherMillis);
    }

    /** A broker behind a broken link does not report its health. It has not withdrawn, or it would have no route. */
    private Map<Integer, Long> healthyPeers() {
        Map<Integer, Long> healthy = new HashMap<>();
        sources.peers.routes().keySet().forEach(id -> healthy.put(id, 0L));
        sources.peers.health().forEach((id, health) -> {
            if (health.status() == PeerHealth.Status.HEALTHY) {
                healthy.put(id, health.metadataIndex());
            } else {
                healthy.remove(id);
            }
        });
        return healthy;
    }

    private String problem() {
        return switch (rules.status()) {
            case HEALTHY, SLOW -> "";
            case STALLED, WITHDRAWN -> stall;
            case STALE -> "its copy of the cluster metadata does not advance";
        };
    }

    private void announce(PeerHealth next) {
        PeerHealth before = own;
        own = next;
        sources.peers.announce(next);
        if (next.status() == before.status()) {
            return;
        } else if (next.isWithdrawn()) {
            LOG.error("This broker withdraws from the cluster, because {}. The others take over", next.problem());
        } else if (next.status() == PeerHealth.Status.STALLED) {
            LOG.error("This broker has stalled, because {}. The others cannot take over yet", next.problem());
        } else if (!before.problem().isEmpty()) {
            LOG.info("This broker makes progress again");
        }
    }

    /**
     * Stops the monitor without interrupting its threads. The disk probe uses the file that locks the data directory.
     * An interrupt would close that file's channel, and so release the lock.
     */
    @Override
    public void close() {
        threads.shutdown();
    }
}
