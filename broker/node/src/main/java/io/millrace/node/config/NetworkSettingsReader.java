package io.millrace.node.config;

import io.millrace.controller.metadata.ListenerEndpoint;
import io.millrace.protocol.security.ListenerSecurity;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.Locale;
import java.util.Optional;
import java.util.OptionalInt;
import java.util.Set;
import java.util.TreeSet;

/** The reader of the sections {@code cluster}, {@code client}, {@code listeners} and {@code http}. */
final class NetworkSettingsReader {

    private static final int LISTENERS_MAX = 16;
    private static final String HOST_RULE = "a host is an IP address or a name of letters, digits, hyphens and dots";

    private final CheckedConfig config;

    NetworkSettingsReader(CheckedConfig config) {
        this.config = config;
    }

    BrokerSettings.Cluster cluster(int brokerId, boolean brokerIdValid, long frameBytes) {
        String name = config.string("cluster.name");
        config.check(
                name.matches("[A-Za-z0-9][A-Za-z0-9_-]{0,63}"), "cluster.name", "must be 1 to 64 of a-z A-Z 0-9 _ -");
        List<HostPort> seeds = new ArrayList<>();
        for (String text : config.list("cluster.seeds")) {
            parseHostPort(text)
                    .ifPresentOrElse(
                            seeds::add,
                            () -> config.problem(
                                    "cluster.seeds",
                                    "has '" + text + "', which is not host:port or [IPv6]:port; " + HOST_RULE));
        }
        Optional<BrokerSettings.SeedsDns> seedsDns = seedsDns();
        config.check(
                seeds.isEmpty() || seedsDns.isEmpty(),
                "cluster.seeds-dns",
                "cannot be combined with millrace.cluster.seeds; leave one of them empty");
        List<String> configuredVoters = config.list("cluster.metadata-voters");
        Set<Integer> voters = new TreeSet<>();
        for (String text : configuredVoters) {
            try {
                int voter = Integer.parseInt(text);
                config.check(
                        voter >= 0 && voter <= BrokerCatalog.BROKER_ID_MAX,
                        "cluster.metadata-voters",
                        "contains " + voter + ", which is not a valid broker id");
                voters.add(voter);
            } catch (NumberFormatException e) {
                config.problem("cluster.metadata-voters", "contains '" + text + "', which is not a valid broker id");
            }
        }
        config.check(
                configuredVoters.size() % 2 == 1 && configuredVoters.size() <= 5,
                "cluster.metadata-voters",
                "must list 1, 3 or 5 brokers, not " + configuredVoters.size());
        config.check(voters.size() == configuredVoters.size(), "cluster.metadata-voters", "lists a broker twice");
        config.check(
                !brokerIdValid || !seeds.isEmpty() || seedsDns.isPresent() || voters.contains(brokerId),
                "cluster.seeds",
                "is empty, so broker " + brokerId
                        + " would bootstrap its own cluster, but it is not among the metadata-voters " + voters);
        HostPort address = hostPort("cluster");
        config.check(
                !HostPort.isWildcard(address.host()),
                "cluster.host",
                "is " + address.host() + ", which other brokers cannot connect to; use this machine's address here,"
                        + " and the wildcard in millrace.cluster.bind-host");
        String bindHost = host("cluster.bind-host");
        int bindPort = config.integer("cluster.bind-port");
        HostPort bind =
                new HostPort(bindHost.isEmpty() ? address.host() : bindHost, bindPort == 0 ? address.port() : bindPort);
        int replicationPort = config.integer("cluster.replication-port");
        int bindReplicationPort = config.integer("cluster.bind-replication-port");
        long receiveBytes = config.bytes("cluster.receive-memory");
        config.check(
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
                config.duration("cluster.receive-timeout"),
                seeds,
                seedsDns,
                voters,
                config.duration("cluster.bootstrap-delay"),
                config.duration("cluster.peer-timeout"),
                config.duration("cluster.stall-timeout"),
                config.duration("cluster.rejoin-delay"),
                config.bytes("cluster.metadata-log-size"),
                config.integer("cluster.coordinators"));
    }

    private Optional<BrokerSettings.SeedsDns> seedsDns() {
        String text = config.string("cluster.seeds-dns");
        if (text.isEmpty()) {
            return Optional.empty();
        }
        if (text.indexOf(':') < 0) {
            return Optional.of(new BrokerSettings.SeedsDns(host("cluster.seeds-dns"), OptionalInt.empty()));
        }
        Optional<HostPort> named = parseHostPort(text);
        config.check(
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
        config.check(
                port == httpPort,
                "cluster.seeds-dns",
                "uses port " + port + ", but the advertised millrace.http.port is " + httpPort
                        + "; DNS address records have no port, so all brokers must use the same one");
    }

    private HostPort advertised(String section, HostPort address) {
        String configured = host(section + ".advertised-host");
        String host = configured.isEmpty() ? address.host() : configured;
        config.check(
                !HostPort.isWildcard(host),
                section + (configured.isEmpty() ? ".host" : ".advertised-host"),
                "is " + host + ", which other machines cannot connect to; set millrace." + section
                        + ".advertised-host to this machine's address");
        String portKey = section + ".advertised-port";
        int port = config.has(portKey) ? config.integer(portKey) : 0;
        return new HostPort(host, port == 0 ? address.port() : port);
    }

    BrokerSettings.ClientListener clientListener(int requestBytesMax) {
        HostPort address = hostPort("client");
        Duration timeout = config.duration("client.request-timeout");
        Duration timeoutMax = config.duration("client.request-timeout-max");
        config.check(
                timeoutMax.compareTo(timeout) >= 0,
                "client.request-timeout-max",
                "is less than millrace.client.request-timeout");
        return new BrokerSettings.ClientListener(
                address,
                advertised("client", address),
                namedListeners(address.host()),
                clientPortLimits(requestBytesMax),
                timeout,
                timeoutMax,
                config.integer("client.max-in-flight-requests"),
                (int) config.bytes("client.kafka-receive-buffer"),
                config.poolBytes("client.pending-bytes", requestBytesMax),
                config.poolBytes("client.connection-bytes", requestBytesMax),
                config.poolBytes("client.response-memory", requestBytesMax),
                (int) Math.min(Integer.MAX_VALUE, config.cap("client.pending-requests")),
                config.integer("client.routers"));
    }

    private List<NamedListener> namedListeners(String defaultHost) {
        List<String> names = config.sections("listeners");
        config.check(
                names.size() <= LISTENERS_MAX,
                "listeners",
                "has " + names.size() + " listeners, but may have at most " + LISTENERS_MAX);
        return names.stream()
                .filter(name -> name.matches(NamedListener.NAME_PATTERN)) // SettingsLoader reports the others
                .map(name -> namedListener(name, defaultHost))
                .toList();
    }

    private NamedListener namedListener(String name, String defaultHost) {
        String section = "listeners." + name;
        config.check(
                !name.equals(ListenerEndpoint.DEFAULT),
                section,
                "has the name of the listener in millrace.client; configure it there, or choose another name");
        String host = host(section + ".host");
        String portKey = section + ".port";
        config.check(config.has(portKey), portKey, "is required; give each listener a port of its own");
        HostPort address =
                new HostPort(host.isEmpty() ? defaultHost : host, config.has(portKey) ? config.integer(portKey) : 1);
        return new NamedListener(name, address, advertised(section, address), security(section + ".security-protocol"));
    }

    private ListenerSecurity security(String key) {
        boolean secure = config.flag("security.enabled");
        ListenerSecurity security = secure ? ListenerSecurity.SASL_SSL : ListenerSecurity.PLAINTEXT;
        String text = config.has(key) ? config.get(key, HoconType.TEXT) : security.name();
        try {
            security = ListenerSecurity.valueOf(text.toUpperCase(Locale.ROOT));
        } catch (IllegalArgumentException e) {
            config.problem(key, "is '" + text + "', but must be one of " + List.of(ListenerSecurity.values()));
        }
        config.check(
                secure || security == ListenerSecurity.PLAINTEXT,
                key,
                "is " + security + ", which requires millrace.security.enabled; run `millrace security init` and use"
                        + " the settings that it writes, or choose PLAINTEXT");
        return security;
    }

    private BrokerSettings.PortLimits clientPortLimits(int requestBytesMax) {
        return new BrokerSettings.PortLimits(
                config.integer("client.max-connections"),
                config.integer("client.max-connections-per-address"),
                config.duration("client.idle-timeout"),
                config.duration("client.receive-timeout"),
                config.poolBytes("client.receive-memory", requestBytesMax));
    }

    BrokerSettings.Http http(BrokerSettings.Cluster cluster) {
        HostPort address = hostPort("http");
        HostPort advertised = advertised("http", address);
        cluster.seedsDns().ifPresent(dns -> checkDiscoverable(dns, advertised.port()));
        return new BrokerSettings.Http(
                address,
                advertised,
                !config.flag("http.read-only"),
                allowedHosts(),
                config.flag("sqs.disks-encrypted"));
    }

    private List<String> allowedHosts() {
        List<String> hosts = new ArrayList<>();
        for (String text : config.list("http.allowed-hosts")) {
            Optional<String> host = HostPort.parseHost(text);
            config.check(
                    host.isPresent(), "http.allowed-hosts", "has '" + text + "', which is not a host; " + HOST_RULE);
            host.ifPresent(name -> hosts.add(name.toLowerCase(Locale.ROOT)));
        }
        return hosts;
    }

    void checkPortsDiffer(List<BrokerSettings.ListenAddress> addresses) {
        for (int i = 0; i < addresses.size(); i++) {
            BrokerSettings.ListenAddress listen = addresses.get(i);
            for (BrokerSettings.ListenAddress earlier : addresses.subList(0, i)) {
                // An invalid port was replaced with 1, and has already been reported.
                config.check(
                        listen.address().port() == 1 || !listen.address().overlaps(earlier.address()),
                        listen.portKey(),
                        "is " + listen.address().port() + ", which millrace." + earlier.portKey()
                                + " already uses; choose a different port");
            }
        }
    }

    private HostPort hostPort(String section) {
        String host = host(section + ".host");
        config.check(!host.isEmpty(), section + ".host", "is empty");
        return new HostPort(host, config.integer(section + ".port"));
    }

    /** Returns a host setting, which may be empty, without the brackets of an IPv6 address. */
    private String host(String key) {
        String text = config.has(key) ? config.string(key) : "";
        Optional<String> host = HostPort.parseHost(text);
        config.check(
                text.isEmpty() || host.isPresent(), key, "is '" + text + "', which is not a valid host; " + HOST_RULE);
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
}
