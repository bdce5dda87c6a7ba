package io.millrace.broker.config;

import com.typesafe.config.Config;
import io.millrace.broker.disk.DiskReserve;
import io.millrace.controller.ControllerSettings;
import io.millrace.controller.balance.BalancerSettings;
import io.millrace.controller.metadata.TopicDefaults;
import io.millrace.partition.log.CacheSpace;
import io.millrace.partition.log.LogSettings;
import io.millrace.partition.log.Retention;
import io.millrace.partition.raft.RaftSettings;
import io.millrace.partition.replica.PartitionSettings;
import java.nio.file.Path;
import java.time.Duration;
import java.util.List;
import java.util.Optional;
import java.util.OptionalInt;
import java.util.Set;

/**
 * Everything an operator has decided, valid as a whole. The meaning of each is in {@code reference.conf}.
 *
 * @param rack what fails together with this broker
 * @param capacity how much it can carry beside others
 * @param diskReserve kept free
 * @param decompressedBytesMax of the records of the compressed batches of one request
 * @param scrubBytesPerSecond 0: never
 * @param scrubRest before each round
 * @param cache of recent entries
 * @param retention of topics that have none of their own
 * @param topicDefaults copied into the settings of topics that are created through this broker
 * @param groupOffsetsRetention for which groups without members are remembered
 * @param cleanupInterval from one application of retention to the next
 * @param leaders how they are spread over the brokers
 * @param followerRead whether replicas here that do not lead answer reads that allow it
 * @param metricsTopicsMax that have series of their own in the metrics
 * @param moveBytesPerSecond that leaders here send to members that catch up, all together; 0: no limit
 * @param akka all that Akka reads, derived from these settings where it must be
 */
public record BrokerSettings(
        int brokerId,
        Optional<String> rack,
        double capacity,
        Path dataDir,
        DiskReserve diskReserve,
        long scrubBytesPerSecond,
        Duration scrubRest,
        Optional<Path> logFile,
        LogFormat logFormat,
        Cluster cluster,
        FrontDoor frontDoor,
        Http http,
        int messageBytesMax,
        int requestBytesMax,
        int decompressedBytesMax,
        LogSettings log,
        CacheSpace.Limits cache,
        RaftSettings raft,
        PartitionSettings partition,
        Retention retention,
        TopicDefaults topicDefaults,
        Duration cleanupInterval,
        Duration groupOffsetsRetention,
        Leaders leaders,
        boolean followerRead,
        int metricsTopicsMax,
        Duration shutdownTimeout,
        ControllerSettings.Moves moves,
        long moveBytesPerSecond,
        Config akka) {

    /** Whether this broker will open the port, though the system may give it out as free before. */
    public boolean needsPort(int port) {
        return port == cluster.bind().port()
                || port == frontDoor.address().port()
                || port == http.address().port();
    }

    /** What a line of the log is. */
    public enum LogFormat {
        TEXT,
        JSON
    }

    /**
     * @param address where other brokers reach this one
     * @param bind where it listens for them; the same, unless something forwards from there to here
     * @param replicationPort where other brokers bring Raft's messages; 0: any that is free
     * @param bindReplicationPort where it listens for these, at the host of {@code bind}
     * @param seeds HTTP addresses of the brokers that know, or found, the cluster; empty: this one, unless DNS names them
     * @param seedsDns where DNS has these addresses, instead of {@code seeds}
     * @param metadataVoters the initial voters, if this broker bootstraps a cluster
     * @param bootstrapDelay how long a new broker looks for an existing cluster before it may bootstrap one
     * @param metadataLogBytesMax with more, the metadata's log is shortened
     */
    public record Cluster(
            String name,
            HostPort address,
            HostPort bind,
            int replicationPort,
            int bindReplicationPort,
            List<HostPort> seeds,
            Optional<SeedsDns> seedsDns,
            Set<Integer> metadataVoters,
            Duration bootstrapDelay,
            long metadataLogBytesMax) {
        public Cluster {
            seeds = List.copyOf(seeds);
            metadataVoters = Set.copyOf(metadataVoters);
        }
    }

    /**
     * What DNS is asked for.
     *
     * @param port of all brokers that the name has addresses of; empty: its service records have ports
     */
    public record SeedsDns(String name, OptionalInt port) {}

    /**
     * @param reportInterval from one report of load to the controller to the next
     * @param cycleInterval from one look of the controller to the next
     * @param balancer empty: leaders are moved only for who asks
     */
    public record Leaders(Duration reportInterval, Duration cycleInterval, Optional<BalancerSettings> balancer) {}

    /**
     * @param advertised where other brokers, and people, are told to look
     * @param allowsChanges whether anything can be changed over it
     */
    public record Http(HostPort address, HostPort advertised, boolean allowsChanges) {}

    /**
     * @param advertised where clients are told to connect to
     * @param linkPort where clients produce and fetch without HTTP/2; 0: any that is free
     * @param advertisedLinkPort the port that is mapped to {@code linkPort}; 0 if it is the same
     * @param pendingBytesMax of requests taken and not answered
     * @param connectionBytesMax of produce requests of one connection
     * @param answerBytesMax of answers to fetches
     */
    public record FrontDoor(
            HostPort address,
            HostPort advertised,
            int linkPort,
            int advertisedLinkPort,
            Duration requestTimeout,
            Duration requestTimeoutMax,
            int streamParallelism,
            long pendingBytesMax,
            long connectionBytesMax,
            long answerBytesMax,
            int pendingRequestsMax,
            int routers) {
        /**
         * Returns the port that clients are to use for native connections, or 0 if they are to use only gRPC. Behind a
         * port mapping, a port that the system chose is not reachable, and its number may belong to another service.
         */
        public int linkPortForClients(int boundLinkPort) {
            if (advertisedLinkPort != 0) {
                return advertisedLinkPort;
            }
            return linkPort == 0 && advertised.port() != address.port() ? 0 : boundLinkPort;
        }
    }
}
