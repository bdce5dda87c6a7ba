package io.millrace.broker.config;

import com.typesafe.config.Config;
import com.typesafe.config.ConfigException;
import com.typesafe.config.ConfigFactory;
import io.millrace.controller.balance.BalancerSettings;
import io.millrace.controller.config.ControllerSettings;
import io.millrace.controller.metadata.TopicDefaults;
import io.millrace.controller.metadata.TopicSettings;
import io.millrace.controller.metadata.TopicSettings.PlainRecordCompression;
import io.millrace.partition.raft.log.Retention;
import io.millrace.partition.raft.log.cache.CacheBudget;
import io.millrace.partition.raft.log.segment.LogSettings;
import io.millrace.partition.raft.model.RaftSettings;
import io.millrace.partition.replica.api.PartitionSettings;
import io.millrace.protocol.record.Compression;
import io.millrace.protocol.record.CompressionTypes;
import io.millrace.protocol.record.RecordBatch;
import java.nio.file.InvalidPathException;
import java.nio.file.Path;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.Locale;
import java.util.Optional;
import java.util.OptionalInt;
import java.util.Set;
import java.util.TreeSet;
import java.util.function.BiFunction;
import java.util.function.LongSupplier;

/**
 * The converter from a {@link Config} to {@link BrokerSettings}. It records each invalid value, substitutes a safe one
 * and continues, so that the operator sees all errors at once.
 */
final class SettingsReader {
    private static final int KIB = 1024;
    private static final int MIB = 1024 * KIB;
    /** The space in an inter-broker frame that is not records: envelope, entry header, term and indexes. */
    private static final int FRAME_OVERHEAD = 64 * KIB;

    private static final Duration RETENTION_MAX = Duration.ofDays(100 * 365);
    private static final int BROKER_ID_MAX = 1_000_000;
    private static final String HOST_RULE = "a host is an IP address or a name of letters, digits, hyphens and dots";
    /** The number of report intervals after which a broker's load report is stale. Reports may arrive late. */
    private static final int REPORTS_MISSED_MAX = 4;

    private final Config all;
    private final Config config;
    private final List<String> problems;

    private SettingsReader(Config all, List<String> problems) {
        this.all = all;
        this.config = all.getConfig("millrace");
        this.problems = problems;
    }

    static BrokerSettings read(Config all, List<String> problemsSoFar) {
        SettingsReader reader = new SettingsReader(all, new ArrayList<>(problemsSoFar));
        BrokerSettings settings = reader.read();
        if (!reader.problems.isEmpty()) {
            throw new InvalidSettingsException(reader.problems);
        }
        return settings;
    }

    private BrokerSettings read() {
        int problemsBefore = problems.size();
        int brokerId = intBetween("broker-id", 0, BROKER_ID_MAX);
        boolean brokerIdValid = problems.size() == problemsBefore;
        int messageBytesMax = (int) bytesBetween("max-message-size", KIB, 64 * MIB);
        int requestBytesMax = (int) bytesBetween("max-request-size", KIB, 64 * MIB);
        check(
                requestBytesMax >= messageBytesMax,
                "max-request-size",
                "is smaller than millrace.max-message-size, so a message of that size could never be sent");
        long frameBytes = akkaBytes("akka.remote.artery.advanced.maximum-frame-size");
        check(
                requestBytesMax + FRAME_OVERHEAD <= frameBytes,
                "max-request-size",
                "must be at least 64 KiB less than akka.remote.artery.advanced.maximum-frame-size, which is "
                        + frameBytes + " bytes");
        BrokerSettings.Cluster cluster = cluster(brokerId, brokerIdValid, frameBytes);
        BrokerSettings.ClientListener clientListener = clientListener(requestBytesMax);
        HostPort httpAddress = hostPort("http");
        BrokerSettings.Http http = new BrokerSettings.Http(
                httpAddress, advertised("http", httpAddress), !flag("http.read-only"), allowedHosts());
        cluster.seedsDns()
                .ifPresent(dns -> checkDiscoverable(dns, http.advertised().port()));
        Path dataDir = path("data-dir").orElseGet(() -> {
            problem("data-dir", "is empty");
            return Path.of(".");
        });
        BrokerSettings settings = new BrokerSettings(
                brokerId,
                Optional.of(string("rack")).filter(rack -> !rack.isEmpty()),
                intBetween("capacity-percent", 1, 100_000) / 100.0,
                dataDir,
                new DiskReserve(bytesBetween("disk-reserve", 0, 1L << 60)),
                bytesBetween("scrub-rate", 0, 1L << 40),
                durationBetween("scrub-interval", Duration.ofMillis(1), Duration.ofDays(365)),
                path("log-file"),
                logFormat(),
                cluster,
                clientListener,
                http,
                messageBytesMax,
                requestBytesMax,
                (int) bytesBetween("max-decompressed-size", 64 * KIB, RecordBatch.DECOMPRESSED_BYTES_MAX),
                LogSettings.DEFAULT.withSegmentBytes(bytesBetween("segment-size", 64 * KIB, 1L << 30)),
                new CacheBudget.Limits(
                        bytesBetween("partition.cache-size", 0, 1L << 30),
                        Runtime.getRuntime().maxMemory() / 100 * intBetween("cache-heap-percent", 0, 90)),
                raft(frameBytes),
                partition(requestBytesMax, frameBytes),
                new Retention(
                        limited("retention-time", () -> durationBetween(
                                        "retention-time", Duration.ofMillis(1), RETENTION_MAX)
                                .toMillis()),
                        limited("max-storage-size", () -> bytesBetween("max-storage-size", 1, 1L << 53))),
                topicDefaults(),
                durationBetween("cleanup-interval", Duration.ofSeconds(1), Duration.ofDays(1)),
                durationBetween("groups.offsets-retention", Duration.ofMinutes(1), Duration.ofDays(3650)),
                leaderBalance(),
                flag("follower-read"),
                intBetween("metrics.topics-max", 0, 100_000),
                durationBetween("shutdown-timeout", Duration.ofSeconds(1), Duration.ofMinutes(10)),
                new ControllerSettings.ReassignmentSettings(
                        ControllerSettings.DEFAULT.reassignments().checkInterval(),
                        intBetween("reassignment.max-per-broker", 1, 1_000),
                        durationBetween("replica-replacement-delay", Duration.ofSeconds(1), Duration.ofDays(365)),
                        isAutomatic("replica-rebalance"),
                        quorumSize()),
                reassignmentThrottle(),
                ConfigFactory.empty());
        checkPortsDiffer(settings.listenAddresses());
        return problems.isEmpty() ? AkkaOverlay.applyTo(settings, all) : settings;
    }

    private int quorumSize() {
        int size = intBetween("cluster.quorum-size", 1, 5);
        check(size % 2 == 1, "cluster.quorum-size", "is " + size + ", but must be 1, 3 or 5");
        return size | 1;
    }

    private long reassignmentThrottle() {
        long bytesPerSecond = bytesBetween("reassignment.throttle", 0, 1L << 40);
        check(
                bytesPerSecond == 0 || bytesPerSecond >= MIB,
                "reassignment.throttle",
                "must be 0 (no limit) or at least 1 MiB, or new replicas might never catch up");
        return bytesPerSecond;
    }

    private boolean isAutomatic(String key) {
        String mode = string(key);
        check(mode.equals("manual") || mode.equals("auto"), key, "is '" + mode + "', but must be manual or auto");
        return mode.equals("auto");
    }

    private BrokerSettings.LeaderBalance leaderBalance() {
        Duration report =
                durationBetween("leader-balance.report-interval", Duration.ofMillis(100), Duration.ofMinutes(5));
        Duration cycle = durationBetween("leader-balance.cycle-interval", Duration.ofMillis(100), Duration.ofHours(1));
        BalancerSettings balancer = new BalancerSettings(
                intBetween("leader-balance.threshold-percent", 1, 1_000) / 100.0,
                intBetween("leader-balance.transfers-per-cycle", 1, 10_000),
                durationBetween("leader-balance.settle-time", Duration.ZERO, Duration.ofDays(1))
                        .toMillis(),
                durationBetween("leader-balance.cooldown", Duration.ZERO, Duration.ofDays(1))
                        .toMillis(),
                REPORTS_MISSED_MAX * report.toMillis());
        return new BrokerSettings.LeaderBalance(
                report, cycle, flag("leader-balance.enabled") ? Optional.of(balancer) : Optional.empty());
    }

    private BrokerSettings.Cluster cluster(int brokerId, boolean brokerIdValid, long frameBytes) {
        String name = string("cluster.name");
        check(name.matches("[A-Za-z0-9][A-Za-z0-9_-]{0,63}"), "cluster.name", "must be 1 to 64 of a-z A-Z 0-9 _ -");
        List<HostPort> seeds = new ArrayList<>();
        for (String text : list("cluster.seeds")) {
            parseHostPort(text)
                    .ifPresentOrElse(
                            seeds::add,
                            () -> problem(
                                    "cluster.seeds",
                                    "has '" + text + "', which is not host:port or [IPv6]:port; " + HOST_RULE));
        }
        Optional<BrokerSettings.SeedsDns> seedsDns = seedsDns();
        check(
                seeds.isEmpty() || seedsDns.isEmpty(),
                "cluster.seeds-dns",
                "cannot be combined with millrace.cluster.seeds; leave one of them empty");
        List<String> configuredVoters = list("cluster.metadata-voters");
        Set<Integer> voters = new TreeSet<>();
        for (String text : configuredVoters) {
            try {
                int voter = Integer.parseInt(text);
                check(
                        voter >= 0 && voter <= BROKER_ID_MAX,
                        "cluster.metadata-voters",
                        "contains " + voter + ", which is not a valid broker id");
                voters.add(voter);
            } catch (NumberFormatException e) {
                problem("cluster.metadata-voters", "contains '" + text + "', which is not a valid broker id");
            }
        }
        check(
                configuredVoters.size() % 2 == 1 && configuredVoters.size() <= 5,
                "cluster.metadata-voters",
                "must list 1, 3 or 5 brokers, not " + configuredVoters.size());
        check(voters.size() == configuredVoters.size(), "cluster.metadata-voters", "lists a broker twice");
        check(
                !brokerIdValid || !seeds.isEmpty() || seedsDns.isPresent() || voters.contains(brokerId),
                "cluster.seeds",
                "is empty, so broker " + brokerId
                        + " would bootstrap its own cluster, but it is not among the metadata-voters " + voters);
        HostPort address = hostPort("cluster");
        check(
                !HostPort.isWildcard(address.host()),
                "cluster.host",
                "is " + address.host() + ", which other brokers cannot connect to; use this machine's address here,"
                        + " and the wildcard in millrace.cluster.bind-host");
        String bindHost = host("cluster.bind-host");
        int bindPort = intBetween("cluster.bind-port", 0, 65_535);
        HostPort bind =
                new HostPort(bindHost.isEmpty() ? address.host() : bindHost, bindPort == 0 ? address.port() : bindPort);
        int replicationPort = intBetween("cluster.replication-port", 1, 65_535);
        int bindReplicationPort = intBetween("cluster.bind-replication-port", 0, 65_535);
        long receiveBytes = bytesBetween("cluster.receive-memory", KIB, 1L << 40);
        check(
                receiveBytes >= frameBytes,
                "cluster.receive-memory",
                "is less than akka.remote.artery.advanced.maximum-frame-size, which is " + frameBytes + " bytes");
        return new BrokerSettings.Cluster(
                name,
                address,
                bind,
                replicationPort,
                bindReplicationPort == 0 ? replicationPort : bindReplicationPort,
                receiveBytes,
                receiveTimeout("cluster"),
                seeds,
                seedsDns,
                voters,
                durationBetween("cluster.bootstrap-delay", Duration.ZERO, Duration.ofMinutes(10)),
                bytesBetween("cluster.metadata-log-size", 4 * KIB, 1L << 30));
    }

    private Optional<BrokerSettings.SeedsDns> seedsDns() {
        String text = string("cluster.seeds-dns");
        if (text.isEmpty()) {
            return Optional.empty();
        }
        if (text.indexOf(':') < 0) {
            return Optional.of(new BrokerSettings.SeedsDns(host("cluster.seeds-dns"), OptionalInt.empty()));
        }
        Optional<HostPort> named = parseHostPort(text);
        check(
                named.isPresent(),
                "cluster.seeds-dns",
                "is '" + text + "', which is neither name:port nor a name; " + HOST_RULE);
        return named.map(found -> new BrokerSettings.SeedsDns(found.host(), OptionalInt.of(found.port())));
    }

    /**
     * Checks that DNS discovery can find this broker. A broker on another port is never found, and then does not count
     * as a voter.
     */
    private void checkDiscoverable(BrokerSettings.SeedsDns dns, int httpPort) {
        int port = dns.port().orElse(httpPort);
        check(
                port == httpPort,
                "cluster.seeds-dns",
                "uses port " + port + ", but the advertised millrace.http.port is " + httpPort
                        + "; DNS address records have no port, so all brokers must use the same one");
    }

    private HostPort advertised(String section, HostPort address) {
        String configured = host(section + ".advertised-host");
        String host = configured.isEmpty() ? address.host() : configured;
        check(
                !HostPort.isWildcard(host),
                section + (configured.isEmpty() ? ".host" : ".advertised-host"),
                "is " + host + ", which other machines cannot connect to; set millrace." + section
                        + ".advertised-host to this machine's address");
        int port = intBetween(section + ".advertised-port", 0, 65_535);
        return new HostPort(host, port == 0 ? address.port() : port);
    }

    private BrokerSettings.ClientListener clientListener(int requestBytesMax) {
        HostPort address = hostPort("client");
        Duration timeout = durationBetween("client.request-timeout", Duration.ofMillis(100), Duration.ofMinutes(5));
        Duration timeoutMax =
                durationBetween("client.request-timeout-max", Duration.ofMillis(100), Duration.ofMinutes(60));
        check(
                timeoutMax.compareTo(timeout) >= 0,
                "client.request-timeout-max",
                "is less than millrace.client.request-timeout");
        long pendingBytes = bytesBetween("client.pending-bytes", KIB, 1L << 40);
        check(pendingBytes >= requestBytesMax, "client.pending-bytes", "is less than millrace.max-request-size");
        long connectionBytes = bytesBetween("client.connection-bytes", KIB, 1L << 40);
        check(connectionBytes >= requestBytesMax, "client.connection-bytes", "is less than millrace.max-request-size");
        long responseBytes = bytesBetween("client.response-memory", KIB, 1L << 40);
        check(responseBytes >= requestBytesMax, "client.response-memory", "is less than millrace.max-request-size");
        return new BrokerSettings.ClientListener(
                address,
                advertised("client", address),
                clientPortLimits(requestBytesMax),
                timeout,
                timeoutMax,
                intBetween("client.max-in-flight-requests", 1, 100_000),
                pendingBytes,
                connectionBytes,
                responseBytes,
                intBetween("client.pending-requests", 1, 10_000_000),
                intBetween("client.routers", 1, 256));
    }

    private BrokerSettings.PortLimits clientPortLimits(int requestBytesMax) {
        long receiveBytes = bytesBetween("client.receive-memory", KIB, 1L << 40);
        check(receiveBytes >= requestBytesMax, "client.receive-memory", "is less than millrace.max-request-size");
        return new BrokerSettings.PortLimits(
                intBetween("client.max-connections", 1, 10_000_000),
                intBetween("client.max-connections-per-address", 1, 10_000_000),
                durationBetween("client.idle-timeout", Duration.ofMillis(100), Duration.ofDays(365)),
                receiveTimeout("client"),
                receiveBytes);
    }

    private Duration receiveTimeout(String section) {
        return durationBetween(section + ".receive-timeout", Duration.ofMillis(100), Duration.ofHours(1));
    }

    private List<String> allowedHosts() {
        List<String> hosts = new ArrayList<>();
        for (String text : list("http.allowed-hosts")) {
            Optional<String> host = HostPort.parseHost(text);
            check(host.isPresent(), "http.allowed-hosts", "has '" + text + "', which is not a host; " + HOST_RULE);
            host.ifPresent(name -> hosts.add(name.toLowerCase(Locale.ROOT)));
        }
        return hosts;
    }

    private RaftSettings raft(long frameBytes) {
        long heartbeat = durationBetween("raft.heartbeat-interval", Duration.ofMillis(1), Duration.ofSeconds(60))
                .toMillis();
        long electionMin = durationBetween("raft.election-timeout-min", Duration.ofMillis(1), Duration.ofMinutes(5))
                .toMillis();
        long electionMax = durationBetween("raft.election-timeout-max", Duration.ofMillis(1), Duration.ofMinutes(5))
                .toMillis();
        long notice = durationBetween("raft.commit-notice-delay", Duration.ZERO, Duration.ofSeconds(10))
                .toMillis();
        int append = (int) bytesBetween("raft.append-size", KIB, 64 * MIB);
        int inflight = (int) bytesBetween("raft.inflight-bytes", KIB, 1L << 30);
        int messages = intBetween("raft.inflight-messages", 1, 100_000);
        long quiesce = durationBetween("raft.quiesce-after", Duration.ZERO, Duration.ofDays(36_500))
                .toMillis();
        long leaderSilenceTimeout = durationBetween("raft.leader-silence-timeout", Duration.ZERO, Duration.ofMinutes(5))
                .toMillis();
        boolean ordered = heartbeat < electionMin && electionMin <= electionMax;
        check(
                ordered,
                "raft.election-timeout-min",
                "must be greater than millrace.raft.heartbeat-interval and at most"
                        + " millrace.raft.election-timeout-max");
        check(
                append + FRAME_OVERHEAD <= frameBytes,
                "raft.append-size",
                "must be at least 64 KiB less than akka.remote.artery.advanced.maximum-frame-size, which is "
                        + frameBytes + " bytes");
        return ordered
                ? new RaftSettings(heartbeat, electionMin, electionMax, notice, append, inflight, messages)
                        .withQuiesceAfterMillis(quiesce)
                        .withLeaderSilenceTimeoutMillis(leaderSilenceTimeout)
                : RaftSettings.DEFAULT;
    }

    private PartitionSettings partition(int requestBytesMax, long frameBytes) {
        int queue = (int) bytesBetween("partition.queue-bytes", KIB, 1L << 30);
        check(queue >= requestBytesMax, "partition.queue-bytes", "is less than millrace.max-request-size");
        int proposal = (int) bytesBetween("partition.proposal-size", KIB, 64 * MIB);
        check(
                proposal + FRAME_OVERHEAD <= frameBytes,
                "partition.proposal-size",
                "must be at least 64 KiB less than akka.remote.artery.advanced.maximum-frame-size, which is "
                        + frameBytes + " bytes");
        int fetch = (int) bytesBetween("partition.fetch-size", KIB, 64 * MIB);
        check(
                fetch + FRAME_OVERHEAD <= frameBytes,
                "partition.fetch-size",
                "must be at least 64 KiB less than akka.remote.artery.advanced.maximum-frame-size, which is "
                        + frameBytes + " bytes");
        return new PartitionSettings(
                queue,
                proposal,
                intBetween("partition.proposals-inflight", 1, 10_000),
                intBetween("partition.max-delayed-fetches", 1, 10_000_000),
                fetch,
                durationBetween("partition.producer-expiry", Duration.ofMinutes(1), Duration.ofDays(3_650))
                        .toMillis(),
                intBetween("partition.proposal-requests", 1, 100_000),
                durationBetween("partition.linger", Duration.ZERO, Duration.ofSeconds(1))
                        .toMillis());
    }

    private BrokerSettings.LogFormat logFormat() {
        String format = string("log-format");
        check(Set.of("text", "json").contains(format), "log-format", "is '" + format + "', but must be text or json");
        return format.equals("json") ? BrokerSettings.LogFormat.JSON : BrokerSettings.LogFormat.TEXT;
    }

    private long limited(String key, LongSupplier limit) {
        return List.of("unlimited", "-1").contains(string(key)) ? Retention.UNLIMITED : limit.getAsLong();
    }

    private TopicDefaults topicDefaults() {
        Duration flushInterval =
                durationBetween("flush-interval", Duration.ZERO, Duration.ofMillis(TopicSettings.FLUSH_INTERVAL_MAX));
        String name = string("compression.type");
        Optional<Compression> type = CompressionTypes.forName(name);
        check(type.isPresent(), "compression.type", "is '" + name + "', but must be one of " + CompressionTypes.ANY);
        int threshold = (int) bytesBetween("compression.threshold", 0, PlainRecordCompression.THRESHOLD_BYTES_MAX);
        return new TopicDefaults(
                flushInterval.toMillis(),
                new PlainRecordCompression(type.orElse(Compression.NONE), threshold),
                flag("deduplication"));
    }

    private void checkPortsDiffer(List<BrokerSettings.ListenAddress> addresses) {
        for (int i = 0; i < addresses.size(); i++) {
            BrokerSettings.ListenAddress listen = addresses.get(i);
            for (BrokerSettings.ListenAddress earlier : addresses.subList(0, i)) {
                // An invalid port was replaced with 1, and has already been reported.
                check(
                        listen.address().port() == 1 || !listen.address().overlaps(earlier.address()),
                        listen.portKey(),
                        "is " + listen.address().port() + ", which millrace." + earlier.portKey()
                                + " already uses; a broker needs four different ports");
            }
        }
    }

    private HostPort hostPort(String section) {
        String host = host(section + ".host");
        check(!host.isEmpty(), section + ".host", "is empty");
        return new HostPort(host, intBetween(section + ".port", 1, 65_535));
    }

    /** Returns a host setting, which may be empty, without the brackets of an IPv6 address. */
    private String host(String key) {
        String text = string(key);
        Optional<String> host = HostPort.parseHost(text);
        check(text.isEmpty() || host.isPresent(), key, "is '" + text + "', which is not a valid host; " + HOST_RULE);
        return host.orElse(text);
    }

    private static Optional<HostPort> parseHostPort(String text) {
        int colon = text.lastIndexOf(':');
        if (colon <= 0 || !text.substring(colon + 1).matches("[0-9]{1,5}")) {
            return Optional.empty();
        }
        int port = Integer.parseInt(text.substring(colon + 1));
        String host = text.substring(0, colon);
        // Without brackets, the last group of an IPv6 address would be taken for the port.
        boolean valid = port >= 1 && port <= 65_535 && host.equals(HostPort.uriHost(host));
        return valid ? HostPort.parseHost(host).map(parsed -> new HostPort(parsed, port)) : Optional.empty();
    }

    private boolean flag(String key) {
        return value(key, Config::getBoolean, false);
    }

    private String string(String key) {
        return value(key, Config::getString, "");
    }

    private List<String> list(String key) {
        return value(key, Config::getStringList, List.of());
    }

    private Optional<Path> path(String key) {
        String text = string(key);
        if (text.isEmpty()) {
            return Optional.empty();
        }
        try {
            return Optional.of(Path.of(text));
        } catch (InvalidPathException e) {
            boolean ascii = text.chars().allMatch(c -> c < 128);
            String advice = ascii ? "" : ". Non-ASCII paths need a UTF-8 locale, such as LC_ALL=C.UTF-8";
            problem(key, "is not a path: " + e.getMessage() + advice);
            return Optional.empty();
        }
    }

    private int intBetween(String key, int min, int max) {
        int value = value(key, Config::getInt, min);
        check(value >= min && value <= max, key, "is " + value + ", but must be between " + min + " and " + max);
        return Math.min(Math.max(value, min), max);
    }

    private long bytesBetween(String key, long min, long max) {
        long value = value(key, Config::getBytes, min);
        check(value >= min && value <= max, key, "is " + value + " bytes, but must be between " + min + " and " + max);
        return Math.min(Math.max(value, min), max);
    }

    private Duration durationBetween(String key, Duration min, Duration max) {
        Duration value = value(key, Config::getDuration, min);
        check(
                value.compareTo(min) >= 0 && value.compareTo(max) <= 0,
                key,
                "is " + value.toMillis() + " ms, but must be between " + min.toMillis() + " and " + max.toMillis());
        return value.compareTo(min) < 0 ? min : value.compareTo(max) > 0 ? max : value;
    }

    private long akkaBytes(String key) {
        try {
            return all.getBytes(key);
        } catch (ConfigException e) {
            problems.add(String.valueOf(e.getMessage()));
            return Integer.MAX_VALUE;
        }
    }

    private <T> T value(String key, BiFunction<Config, String, T> getter, T fallback) {
        try {
            return getter.apply(config, key);
        } catch (ConfigException e) {
            problem(key, "cannot be read: " + reasonIn(e));
            return fallback;
        }
    }

    /** Returns the exception's message without the leading origin, which {@code problem} adds itself. */
    private static String reasonIn(ConfigException e) {
        String message = String.valueOf(e.getMessage());
        String origin = e.origin() == null ? "" : e.origin().description() + ": ";
        return message.startsWith(origin) ? message.substring(origin.length()) : message;
    }

    private void check(boolean valid, String key, String problem) {
        if (!valid) {
            problem(key, problem);
        }
    }

    private void problem(String key, String problem) {
        String origin = config.hasPath(key) ? config.getValue(key).origin().description() : "not set";
        problems.add("millrace." + key + " " + problem + " (" + origin + ")");
    }
}
