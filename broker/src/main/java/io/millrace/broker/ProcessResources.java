package io.millrace.broker;

import akka.actor.BootstrapSetup;
import akka.actor.setup.ActorSystemSetup;
import io.millrace.broker.logging.AuditOutput;
import io.millrace.common.dispatch.LoopDispatcher;
import io.millrace.common.memory.HeapBudget;
import io.millrace.common.memory.MemoryPools;
import io.millrace.controller.liveness.BrokerLiveness;
import io.millrace.controller.quorum.MetadataReplica;
import io.millrace.controller.quorum.MetadataView;
import io.millrace.node.cluster.ArteryTls;
import io.millrace.node.cluster.BootstrapService;
import io.millrace.node.cluster.EarlyProbes;
import io.millrace.node.cluster.membership.AkkaMembers;
import io.millrace.node.cluster.membership.RejoinPolicy;
import io.millrace.node.cluster.progress.ProgressMonitor;
import io.millrace.node.config.BrokerSettings;
import io.millrace.node.replicas.BrokerTiering;
import io.millrace.node.security.audit.AuditLog;
import io.millrace.node.security.tls.BrokerTls;
import io.millrace.node.storage.DataDirectory;
import io.millrace.node.storage.NativeLibraries;
import io.millrace.raft.journal.JournalListener;
import io.millrace.raft.log.redo.RedoLog;
import io.millrace.raft.log.storage.DiskOperations;
import io.millrace.raft.log.table.DirectoryAge;
import io.millrace.raft.log.table.LogBound;
import io.millrace.raft.log.table.ReplicaTable;
import io.millrace.raft.transport.PeerId;
import io.millrace.raft.transport.PeerMessaging;
import io.millrace.requests.Apis;
import io.millrace.requests.health.Readiness;
import io.millrace.requests.metrics.BrokerMetrics;
import java.io.IOException;
import java.security.SecureRandom;
import java.util.ArrayDeque;
import java.util.Deque;
import java.util.List;
import java.util.Optional;
import java.util.concurrent.CompletableFuture;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/** What a broker opens before its actor system starts, and closes after that system has terminated. */
final class ProcessResources implements AutoCloseable {
    private static final Logger LOG = LoggerFactory.getLogger(ProcessResources.class);

    final BrokerSettings settings;
    final RejoinPolicy rejoinPolicy;
    final DataDirectory dataDirectory;
    final BrokerListeners listeners;
    final BootstrapService bootstrap;
    final BrokerMetrics metrics;
    final AuditOutput auditOutput;
    final AuditLog audit;
    final ProgressMonitor progress;
    final ReplicaTable replicaTable;
    final DirectoryAge age;
    final RedoLog redoLog;
    final JournalListener journalListener;
    final BrokerTiering tiering;
    final DiskOperations diskOperations = new DiskOperations();
    final EarlyProbes earlyProbes = new EarlyProbes();
    final Readiness readiness = new Readiness();
    final MemoryPools memory = MemoryPools.forHeap(HeapBudget.heapBytes());
    final MetadataView metadata = new MetadataView();
    final BrokerLiveness liveness = new BrokerLiveness();

    /** Completed before the listeners are bound. */
    final CompletableFuture<Apis> apis = new CompletableFuture<>();

    /** The latest first. */
    private final Deque<Runnable> closers = new ArrayDeque<>();

    private volatile DirectoryChange changeAtClose = directory -> {};

    /** A change of the locked data directory. */
    interface DirectoryChange {
        void apply(DataDirectory directory) throws IOException;
    }

    /** Locks the data directory and opens the replication port. Nothing stays open after a failure. */
    ProcessResources(BrokerSettings settings, RejoinPolicy rejoinPolicy) {
        this.settings = settings;
        this.rejoinPolicy = rejoinPolicy;
        this.dataDirectory = DataDirectory.open(settings);
        closers.push(dataDirectory::close);
        try {
            PortCheck.check(settings);
            this.tiering = new BrokerTiering(
                    settings,
                    this::clusterId,
                    () -> dataDirectory
                            .cluster()
                            .map(cluster -> cluster.identity().replacedClusterIds())
                            .orElse(List.of()));
            closers.push(tiering::close);
            if (dataDirectory.clusterId().isEmpty()) { // A member of a cluster must also start during an outage.
                tiering.requireWorkingStore();
            }
            NativeLibraries.load(dataDirectory.nativeLibraries());
            Optional<BrokerTls> tls = BrokerTls.open(settings);
            tls.ifPresent(open -> closers.push(open::close));
            closers.push(earlyProbes::close);
            earlyProbes.start(settings, dataDirectory, tls); // starts the bootstrap delay, so slow steps belong below
            this.metrics = new BrokerMetrics(settings.metricsTopicsMax());
            closers.push(metrics::close);
            this.replicaTable = dataDirectory.startReplicaTable(diskOperations);
            this.age = DirectoryAge.start(
                    replicaTable, dataDirectory::isRegistered, System.currentTimeMillis(), new SecureRandom());
            closers.push(() -> changeDirectory(changeAtClose));
            closers.push(replicaTable::close);
            closers.push(() -> changeDirectory(any -> age.saveFinding()));
            this.journalListener = new JournalListener(metrics::recordJournalFsync, diskOperations, replicaTable);
            this.redoLog = dataDirectory.startRedoLog(
                    replicaTable, settings.redoLogBytes(), metrics.replicas()::fsynced, diskOperations);
            closers.push(redoLog::close);
            metrics.registerRedoLog(redoLog);
            this.auditOutput = AuditOutput.open(settings.security().auditFile());
            closers.push(auditOutput::close);
            this.audit = new AuditLog(settings.brokerId(), auditOutput, metrics.requests()::recordDenial);
            closers.push(audit::flush);
            this.listeners = BrokerListeners.open(settings, this::clusterId, tls, age, memory);
            closers.push(listeners::close);
            announcePosition();
            closers.push(this::announcePosition);
            listeners.enforceRevocations(metadata);
            this.progress = new ProgressMonitor(
                    new ProgressMonitor.Sources(dataDirectory, diskOperations, listeners.peers(), metadata),
                    settings.cluster().stallTimeout(),
                    this::setWithdrawn);
            closers.push(progress::close);
            metrics.registerProgress(progress::problems, auditOutput::droppedLines);
            this.bootstrap = new BootstrapService(
                    settings,
                    dataDirectory,
                    tls(),
                    listeners.peers().self(),
                    liveness,
                    age.savedFinding().isPresent(),
                    LogBound.in(replicaTable, MetadataReplica.idOn(0).group()));
        } catch (RuntimeException e) {
            close();
            throw e;
        }
    }

    /**
     * Makes the directory's position durable, so that heartbeats carry it without waiting for the periodic flush. At the
     * start, this lets the peers recognize a copy from an earlier run, however short this one is. At a graceful stop, it
     * covers a copy from the last seconds, unless a peer closes its connection before it has read the heartbeat.
     */
    private void announcePosition() {
        try {
            replicaTable.flush();
            listeners.peers().pushHeartbeats();
        } catch (IOException e) {
            LOG.debug("Cannot flush the replica table", e); // Closing it reports the error.
        }
    }

    /** Sets a change that is applied when all files in the directory are closed. */
    void changeAtClose(DirectoryChange change) {
        changeAtClose = change;
    }

    private void changeDirectory(DirectoryChange change) {
        try {
            change.apply(dataDirectory);
        } catch (IOException | RuntimeException e) {
            // The next run finds the same situation, or an interrupted recovery.
            LOG.error("Cannot update the data directory {}: {}", dataDirectory.path(), e.toString());
        }
    }

    private void setWithdrawn(Optional<String> reason) {
        reason.ifPresentOrElse(any -> readiness.withdraw(), () -> readiness.markMet(Readiness.Condition.PROGRESS));
        listeners.clients().connections().setWithdrawn(reason);
    }

    /** Returns the objects that Akka passes to the extensions that it creates itself. */
    ActorSystemSetup actorSystemSetup() {
        PeerId self = listeners.peers().self();
        ActorSystemSetup setup = ActorSystemSetup.create(
                BootstrapSetup.create(LoopDispatcher.enableIn(AkkaMembers.withBootId(settings.akka(), self.bootId())))
                        .withClassloader(AkkaClassLoader.INSTANCE),
                PeerMessaging.setup(listeners.peers()),
                new LoopDispatcher(listeners.peers().loops()),
                bootstrap,
                listeners.limits(),
                journalListener);
        return tls().map(
                        tls -> setup.and(ArteryTls.setup(tls, listeners.limits().clusterHandshakes())))
                .orElse(setup);
    }

    /** Returns the source of TLS engines, or empty if security is off. */
    Optional<BrokerTls> tls() {
        return listeners.tls();
    }

    /** Returns the cluster id. It is empty only before the broker has joined, when it exchanges nothing with peers. */
    String clusterId() {
        return dataDirectory.clusterId().orElse("");
    }

    @Override
    public void close() {
        closers.forEach(Runnable::run);
    }
}
