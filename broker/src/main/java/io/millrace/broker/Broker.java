package io.millrace.broker;

import akka.actor.BootstrapSetup;
import akka.actor.CoordinatedShutdown;
import akka.actor.setup.ActorSystemSetup;
import akka.actor.typed.ActorSystem;
import io.millrace.broker.config.BrokerSettings;
import io.millrace.broker.data.DataDirectory;
import io.millrace.broker.data.RefusedException;
import io.millrace.broker.health.FileDescriptors;
import io.millrace.broker.health.MemoryLimit;
import io.millrace.broker.management.ManagementBackend;
import io.millrace.broker.membership.BootstrapService;
import io.millrace.broker.membership.Removal;
import io.millrace.broker.membership.ReplicationLinks;
import io.millrace.broker.metrics.BrokerMetrics;
import io.millrace.partition.journal.JournalForces;
import io.millrace.protocol.Version;
import java.time.Duration;
import java.util.Optional;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.CompletionStage;
import java.util.concurrent.ExecutionException;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/** A running broker, consisting of one actor system and one data directory. */
public final class Broker implements AutoCloseable {
    private static final Logger LOG = LoggerFactory.getLogger(Broker.class);

    private final ActorSystem<?> system;
    private final Readiness readiness;
    private final CompletableFuture<Ended> ended;

    /** Shutdown reason: the broker found that it must not run. */
    record Refusal(String why) implements CoordinatedShutdown.Reason {}

    /** Shutdown reason: the configuration conflicts with the cluster that the broker found. */
    record Misconfiguration(String why) implements CoordinatedShutdown.Reason {}

    /** Shutdown reason: an essential write failed because the disk is full, and all files must be reopened. */
    record OutOfSpace(String what) implements CoordinatedShutdown.Reason {}

    /** Shutdown reason: the owner called {@link Broker#close()}. */
    private enum Closed implements CoordinatedShutdown.Reason {
        INSTANCE
    }

    /** The outcome of a broker's run. */
    public record Ended(Kind kind, String reason) {
        /** The cause of the termination. */
        public enum Kind {
            /** The operator stopped the broker. */
            STOPPED,
            /** The broker found that it must not run. */
            REFUSED,
            /** The configuration conflicts with the cluster that the broker found. */
            MISCONFIGURED,
            /** A fatal error occurred, such as a class that cannot be loaded. */
            FAILED,
            /** The other brokers removed this broker from the cluster, or it lost contact with a majority. */
            REMOVED,
            /** The cluster that the broker had discovered was gone when it tried to join. */
            NOT_JOINED,
            /** The disk was full, and the broker could not continue without writing. */
            OUT_OF_SPACE;

            /**
             * Returns whether the broker can rejoin the cluster after a restart, provided that its disk has free space.
             */
            public boolean mayStartAgain() {
                return this == REMOVED || this == NOT_JOINED || this == OUT_OF_SPACE;
            }
        }
    }

    private Broker(ActorSystem<?> system, Readiness readiness, CompletableFuture<Ended> ended) {
        this.system = system;
        this.readiness = readiness;
        this.ended = ended;
    }

    /**
     * Starts a broker. The broker is not ready yet when this method returns; see {@link #whenReady()}.
     *
     * @throws RefusedException if the data directory or a port is unavailable
     * @throws io.millrace.broker.config.InvalidSettingsException if the settings conflict with the data directory
     */
    public static Broker start(BrokerSettings settings) {
        long startedNanos = System.nanoTime();
        LOG.info(
                "Millrace {} broker {} of cluster '{}': clients {}, HTTP {}, brokers {}, data {}",
                Version.TEXT,
                settings.brokerId(),
                settings.cluster().name(),
                settings.frontDoor().advertised(),
                settings.http().address(),
                settings.cluster().address(),
                settings.dataDir().toAbsolutePath().normalize());
        FileDescriptors.ofProcess().adviceAtStart().ifPresent(LOG::info);
        MemoryLimit.ofProcess().warningAtStart().ifPresent(LOG::warn);
        DataDirectory directory = DataDirectory.open(settings);
        BrokerLinks links = null;
        try {
            PortCheck.check(settings);
            NativeLibraries.load(directory.nativeLibraries());
            Readiness readiness = new Readiness();
            ManagementBackend management = new ManagementBackend();
            links = BrokerLinks.open(settings, () -> directory.clusterId().orElse(""));
            BrokerMetrics metrics = new BrokerMetrics(settings.metricsTopicsMax());
            BootstrapService bootstrap = new BootstrapService(settings, directory);
            ActorSystem<?> system = ActorSystem.create(
                    BrokerGuardian.create(
                            new BrokerResources(settings, directory, links, bootstrap, readiness, management, metrics)),
                    settings.cluster().name(),
                    ActorSystemSetup.create(
                            BootstrapSetup.create(ReplicationLinks.withRole(settings, links.peers())),
                            management,
                            bootstrap,
                            links.limits(),
                            new JournalForces(metrics::journalForced)));
            long systemNanos = System.nanoTime();
            var unused = readiness.whenReady().thenRun(() -> logReady(settings, startedNanos, systemNanos));
            return new Broker(system, readiness, ended(system, directory, links, metrics));
        } catch (RuntimeException e) {
            if (links != null) {
                links.close();
            }
            directory.close();
            throw e;
        }
    }

    /** Returns a stage that completes when the broker can serve clients. */
    public CompletionStage<Void> whenReady() {
        return readiness.whenReady();
    }

    public Readiness readiness() {
        return readiness;
    }

    ActorSystem<?> system() {
        return system;
    }

    /** Returns a stage that completes when the broker has terminated and released its data directory. */
    public CompletionStage<Ended> whenEnded() {
        return ended.minimalCompletionStage();
    }

    Ended awaitTermination() throws InterruptedException {
        try {
            return ended.get();
        } catch (ExecutionException e) {
            return new Ended(Ended.Kind.REFUSED, "the broker terminated with " + e.getCause());
        }
    }

    /** Shuts the broker down gracefully and waits until it has terminated. */
    @Override
    public void close() {
        CoordinatedShutdown.get(system).runAll(Closed.INSTANCE);
        ended.join();
    }

    private static CompletableFuture<Ended> ended(
            ActorSystem<?> system, DataDirectory directory, BrokerLinks links, BrokerMetrics metrics) {
        return system.getWhenTerminated().toCompletableFuture().handle((done, thrown) -> {
            links.close();
            directory.close();
            metrics.close();
            return endedBy(system);
        });
    }

    private static Ended endedBy(ActorSystem<?> system) {
        Optional<CoordinatedShutdown.Reason> reason =
                CoordinatedShutdown.get(system).getShutdownReason();
        if (reason.isPresent() && reason.get() instanceof Refusal refusal) {
            return new Ended(Ended.Kind.REFUSED, refusal.why());
        }
        if (reason.isPresent() && reason.get() instanceof Misconfiguration conflict) {
            return new Ended(Ended.Kind.MISCONFIGURED, conflict.why());
        }
        if (reason.isPresent() && reason.get() instanceof OutOfSpace full) {
            return new Ended(Ended.Kind.OUT_OF_SPACE, "The disk is full: " + full.what());
        }
        if (reason.isPresent() && reason.get().equals(CoordinatedShutdown.actorSystemTerminateReason())) {
            return new Ended(Ended.Kind.FAILED, "This broker cannot continue after a fatal error; see the log above");
        }
        if (Removal.stops(system)) {
            return new Ended(
                    Ended.Kind.REMOVED,
                    "This broker was removed from the cluster because it lost contact with other brokers");
        }
        if (reason.isPresent() && reason.get().equals(CoordinatedShutdown.clusterJoinUnsuccessfulReason())) {
            return new Ended(
                    Ended.Kind.NOT_JOINED,
                    "This broker could not join the cluster in time. If this repeats, check that the other"
                            + " brokers are running and can reach it at "
                            + system.address().hostPort() + " (millrace.cluster.host and port)");
        }
        return new Ended(Ended.Kind.STOPPED, "stopped");
    }

    private static void logReady(BrokerSettings settings, long startedNanos, long systemNanos) {
        long readyNanos = System.nanoTime();
        LOG.info(
                "Broker {} is ready after {} ms (actor system {} ms, joining and recovery {} ms; JVM and settings before that"
                        + " {} ms)",
                settings.brokerId(),
                Duration.ofNanos(readyNanos - startedNanos).toMillis(),
                Duration.ofNanos(systemNanos - startedNanos).toMillis(),
                Duration.ofNanos(readyNanos - systemNanos).toMillis(),
                uptimeMillisAt(startedNanos));
    }

    private static long uptimeMillisAt(long nanos) {
        long uptime = java.lang.management.ManagementFactory.getRuntimeMXBean().getUptime();
        return uptime - Duration.ofNanos(System.nanoTime() - nanos).toMillis();
    }
}
