package io.millrace.node.config;

import com.typesafe.config.Config;
import io.millrace.common.memory.HeapBudget;
import io.millrace.common.memory.InFlightKind;
import io.millrace.controller.balance.BalancerSettings;
import io.millrace.controller.config.ControllerSettings;
import io.millrace.controller.metadata.TopicDefaults;
import io.millrace.controller.metadata.TopicSetting;
import io.millrace.controller.setting.Setting;
import io.millrace.partition.replica.api.PartitionSettings;
import io.millrace.partition.replica.compaction.CompactionScheduler;
import io.millrace.protocol.record.RecordLimits;
import io.millrace.raft.log.Retention;
import io.millrace.raft.log.cache.CacheBudget;
import io.millrace.raft.log.segment.LogSettings;
import io.millrace.raft.model.RaftSettings;
import java.nio.file.Path;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.OptionalInt;
import java.util.Set;

/**
 * The validated settings of a broker. {@code reference.conf} documents each of them.
 *
 * @param rack the broker's failure domain
 * @param capacity the broker's capacity relative to other brokers
 * @param diskReserve the disk space to keep free
 * @param decompressedBytesMax the limit on the decompressed size of all compressed batches in one request
 * @param redoLogBytes the size limit of the redo log; 0 disables it
 * @param scrubBytesPerSecond the scrub rate; 0 disables scrubbing
 * @param scrubInterval the pause before each scrub pass
 * @param cache the limits of the cache of recent log entries
 * @param producerStateBytes a cap on the producer state of all replicas, or 0
 * @param producerStateAgeMillisMin how long producer state is kept even if its memory is full
 * @param retention the default for topics that set no retention
 * @param topicDefaults copied into the settings of topics that are created through this broker
 * @param groupOffsetsRetention how long groups without members are kept; {@link Long#MAX_VALUE} ms for no limit
 * @param groupInitialRebalanceDelay how long the first rebalance of a classic group waits for another member
 * @param cleanupInterval the interval between retention checks
 * @param shareTrackedMax the unfinished messages that one share coordinator keeps in memory
 * @param leaderBalance the settings of leader balancing
 * @param followerRead whether local followers serve reads that opt in
 * @param metricsTopicsMax the maximum number of topics with their own metric series
 * @param reassignmentBytesPerSecond the total rate at which local leaders send to replicas that are catching up; 0 for
 *     no limit
 * @param akka the complete configuration for Akka, including the derived values
 */
public record BrokerSettings(
        int brokerId,
        Optional<String> rack,
        double capacity,
        Path dataDir,
        DiskReserve diskReserve,
        long redoLogBytes,
        long scrubBytesPerSecond,
        Duration scrubInterval,
        PassivationSettings passivation,
        CompactionScheduler.Settings compaction,
        RemoteStorage remoteStorage,
        Optional<Path> logFile,
        LogFormat logFormat,
        Cluster cluster,
        ClientListener clientListener,
        Http http,
        SecuritySettings security,
        int messageBytesMax,
        int requestBytesMax,
        int decompressedBytesMax,
        LogSettings log,
        CacheBudget.Limits cache,
        long producerStateBytes,
        long producerStateAgeMillisMin,
        RaftSettings raft,
        PartitionSettings partition,
        Retention retention,
        TopicDefaults topicDefaults,
        int defaultPartitions,
        boolean autoCreateTopics,
        Duration cleanupInterval,
        Duration groupOffsetsRetention,
        KafkaConsumers kafkaConsumers,
        Duration groupInitialRebalanceDelay,
        Transactions transactions,
        Scheduling scheduling,
        int shareTrackedMax,
        TraceExport tracing,
        LeaderBalance leaderBalance,
        boolean followerRead,
        int metricsTopicsMax,
        Duration shutdownTimeout,
        ControllerSettings.ReassignmentSettings reassignments,
        long reassignmentBytesPerSecond,
        Config akka) {

    /** Returns the highest max.message.bytes that this broker can honour. */
    public int topicMessageBytesMax() {
        return Math.min(RecordLimits.bytesMax(requestBytesMax), Math.max(decompressedBytesMax, messageBytesMax));
    }

    /** Returns the size limit of a Kafka Produce request. It leaves a third of each cap for other requests. */
    public int kafkaProduceBytesMax() {
        long fittingBytes = Math.min(100 << 20, InFlightKind.requestBytesMax(HeapBudget.IN_FLIGHT.bytes()));
        long poolBytes = Math.min(
                clientListener.limits().receiveBytesMax(),
                Math.min(clientListener.connectionBytesMax(), clientListener.pendingBytesMax()));
        return (int) Math.max(requestBytesMax, Math.min(fittingBytes, poolBytes / 3 * 2));
    }

    /** Returns the defaults of the topic settings that follow this broker's configuration. */
    public Map<Setting<?>, Long> topicSettingDefaults() {
        return Map.of(
                TopicSetting.RETENTION_MS, retention.maxAgeMillis(),
                TopicSetting.RETENTION_BYTES, retention.maxBytes(),
                TopicSetting.SEGMENT_BYTES, log.segmentBytes(),
                TopicSetting.MAX_MESSAGE_BYTES, (long) messageBytesMax);
    }

    /** Returns the addresses that the broker listens on. */
    public List<ListenAddress> listenAddresses() {
        String host = cluster.bind().host().equals(cluster.address().host()) ? "cluster.host" : "cluster.bind-host";
        String port = cluster.bind().port() == cluster.address().port() ? "cluster.port" : "cluster.bind-port";
        String replicationPort = cluster.bindReplicationPort() == cluster.replicationPort()
                ? "cluster.replication-port"
                : "cluster.bind-replication-port";
        List<ListenAddress> all = new ArrayList<>(List.of(
                new ListenAddress(host, port, cluster.bind()),
                new ListenAddress(host, replicationPort, cluster.replicationBind()),
                new ListenAddress("client.host", "client.port", clientListener.address()),
                new ListenAddress("http.host", "http.port", http.address())));
        clientListener
                .named()
                .forEach(one -> all.add(new ListenAddress(one.key("host"), one.key("port"), one.address())));
        return List.copyOf(all);
    }

    /** An address that the broker listens on, with the keys of the settings (below {@code millrace}) that define it. */
    public record ListenAddress(String hostKey, String portKey, HostPort address) {}

    /** The timeouts that the broker sets for KIP-848 members, and the range that classic members may choose from. */
    public record KafkaConsumers(
            Duration sessionTimeout,
            Duration heartbeatInterval,
            Duration shortHeartbeatInterval,
            Duration classicSessionTimeoutMin,
            Duration classicSessionTimeoutMax) {}

    /**
     * The settings of the transaction coordinator.
     *
     * @param maxTimeout the longest transaction timeout that a producer may request
     * @param idExpiration how long an unused transactional id is kept
     * @param orphanCheckInterval how often the broker looks for transactions that no coordinator knows
     */
    public record Transactions(Duration maxTimeout, Duration idExpiration, Duration orphanCheckInterval) {}

    /** The settings under {@code millrace.remote-storage}. The URL is empty if there is no store. */
    public record RemoteStorage(Optional<String> url, long cacheBytes, int uploadThreads, Duration readTimeout) {}

    /** The settings under {@code millrace.scheduler}. */
    public record Scheduling(int pendingMax, Duration cleanupInterval) {}

    /** The settings under {@code millrace.tracing}. */
    public record TraceExport(
            boolean enabled,
            String endpoint,
            String serviceName,
            Duration interval,
            int queuedSpansMax,
            int recordsPerWriteMax) {}

    /** The format of log lines. */
    public enum LogFormat {
        TEXT,
        JSON
    }

    /**
     * The settings for communication between brokers.
     *
     * @param address the address at which other brokers reach this one
     * @param bind the address to listen on; differs from {@code address} only behind port forwarding
     * @param replicationPort the port to which other brokers send Raft messages
     * @param bindReplicationPort the port to listen on for Raft messages, on the host of {@code bind}
     * @param receiveBytesMax the limit on the total size of partly received frames on the replication port
     * @param receiveTimeout the deadline of a partly received frame, and of a new connection's handshake
     * @param seeds the HTTP addresses of brokers that know or bootstrap the cluster; if empty and {@code seedsDns} is
     *     not set, only this broker
     * @param seedsDns the DNS name that lists the seeds, as an alternative to {@code seeds}
     * @param metadataVoters the initial voters, if this broker bootstraps a cluster
     * @param bootstrapDelay how long a new broker looks for an existing cluster before it may bootstrap one
     * @param peerTimeout the silence after which another broker is unreachable
     * @param stallTimeout how long this broker may make no progress before it withdraws
     * @param rejoinDelay how long the cluster must be healthy before a detached broker restarts
     * @param metadataLogBytesMax the size above which the metadata log is truncated
     * @param coordinators the partition count of the internal topics that this broker creates as the controller
     */
    public record Cluster(
            String name,
            HostPort address,
            HostPort bind,
            int replicationPort,
            int bindReplicationPort,
            long receiveBytesMax,
            Duration receiveTimeout,
            List<HostPort> seeds,
            Optional<SeedsDns> seedsDns,
            Set<Integer> metadataVoters,
            Duration bootstrapDelay,
            Duration peerTimeout,
            Duration stallTimeout,
            Duration rejoinDelay,
            long metadataLogBytesMax,
            int coordinators) {
        public Cluster {
            seeds = List.copyOf(seeds);
            metadataVoters = Set.copyOf(metadataVoters);
        }

        /** Returns the address to listen on for Raft messages. */
        public HostPort replicationBind() {
            return new HostPort(bind.host(), bindReplicationPort);
        }

        /** Returns whether seeds are configured, by a list or by a DNS name. */
        public boolean hasSeeds() {
            return !seeds.isEmpty() || seedsDns.isPresent();
        }
    }

    /**
     * The DNS query that discovers seeds.
     *
     * @param port the HTTP port of all brokers behind the name; if empty, the ports come from SRV records
     */
    public record SeedsDns(String name, OptionalInt port) {}

    /**
     * The settings of leader balancing.
     *
     * @param reportInterval the interval between load reports to the controller
     * @param cycleInterval the interval between the controller's balancing cycles
     * @param balancer empty if leaders are transferred only on request
     */
    public record LeaderBalance(Duration reportInterval, Duration cycleInterval, Optional<BalancerSettings> balancer) {}

    /**
     * The settings of the HTTP listener.
     *
     * @param advertised the address that is published to other brokers and operators
     * @param allowsChanges whether the API accepts modifying requests
     * @param allowedHosts additional names that are accepted in the {@code Host} header, in lower case and without the
     *     brackets of an IPv6 address
     * @param disksEncrypted whether SQS queues accept and report the attributes for encryption
     */
    public record Http(
            HostPort address,
            HostPort advertised,
            boolean allowsChanges,
            List<String> allowedHosts,
            boolean disksEncrypted) {
        public Http {
            allowedHosts = List.copyOf(allowedHosts);
        }
    }

    /**
     * The limits on the connections to one port.
     *
     * @param idleTimeout how long a connection may have no request or stream in flight
     * @param receiveTimeout the deadline of a partly received frame, and of a new connection's handshake
     * @param receiveBytesMax the limit on the total size of partly received frames
     */
    public record PortLimits(
            int connectionsMax,
            int connectionsPerAddressMax,
            Duration idleTimeout,
            Duration receiveTimeout,
            long receiveBytesMax) {}

    /**
     * The settings of the client listeners.
     *
     * @param advertised the address that is published to the clients of the default listener
     * @param named the other listeners, sorted by name; all listeners share the limits
     * @param pendingBytesMax the limit on the total size of requests in flight
     * @param connectionBytesMax the limit on the size of one connection's produce requests in flight
     * @param responseBytesMax the limit on the total size of buffered responses
     */
    public record ClientListener(
            HostPort address,
            HostPort advertised,
            List<NamedListener> named,
            PortLimits limits,
            Duration requestTimeout,
            Duration requestTimeoutMax,
            int inFlightRequestsMax,
            int kafkaReceiveBufferBytes,
            long pendingBytesMax,
            long connectionBytesMax,
            long responseBytesMax,
            int pendingRequestsMax,
            int routers) {}
}
