package io.millrace.cli.quickstart.state;

import java.util.Optional;
import java.util.regex.Matcher;
import java.util.regex.Pattern;
import java.util.stream.Collectors;

/**
 * The text of a broker's configuration file. The CLI has no HOCON parser, so this class reads only the form that it
 * writes.
 */
public record BrokerConfig(int id, String text) {
    private static final String TEMPLATE = """
            # 'millrace quickstart' overwrites this file at each start. Edit a copy.%s
            millrace {
              broker-id = %s
              data-dir = %s
              log-file = %s
              auto-create-topics = on
              cleanup-interval = 10s%s
              cluster {
                name = "quickstart"
                host = "127.0.0.1"
                port = %s
                replication-port = %s
                seeds = [%s]
                metadata-voters = %s
                # Every broker is a seed, so the responses of the seeds show whether a cluster exists.
                bootstrap-delay = 0
              }
              client { host = "127.0.0.1", port = %s }
              http { host = "127.0.0.1", port = %s }
            }
            """;

    public static BrokerConfig of(ClusterPlan plan, int id) {
        QuickstartDirectory directory = plan.directory();
        BasePorts ports = plan.ports();
        String seeds =
                plan.ids().stream().map(seed -> quote(ports.httpAddress(seed))).collect(Collectors.joining(", "));
        return new BrokerConfig(
                id,
                TEMPLATE.formatted(
                        plan.secure() ? "\ninclude required(file(" + quote(directory.securityConfig(id)) + "))" : "",
                        id,
                        quote(directory.broker(id).resolve("data")),
                        quote(directory.log(id)),
                        plan.tiered() ? "\n  remote-storage.url = " + quote(directory.storeUrl()) : "",
                        ports.clusterPort(id),
                        ports.replicationPort(id),
                        seeds,
                        plan.voters(),
                        ports.clientPort(id),
                        ports.httpPort(id)));
    }

    private static String quote(Object value) {
        return '"' + value.toString().replace("\\", "\\\\").replace("\"", "\\\"") + '"';
    }

    /** Returns the base ports that this broker was started with. The default replaces a port that is missing. */
    public BasePorts ports() {
        return new BasePorts(
                basePort("client", BasePorts.DEFAULT.client()),
                basePort("http", BasePorts.DEFAULT.http()),
                basePort("cluster", BasePorts.DEFAULT.cluster()));
    }

    private int basePort(String section, int fallback) {
        return find("^  " + section + " \\{(?s:.*?) port = ([0-9]{1,5})")
                .map(port -> Integer.parseInt(port) - id + 1)
                .orElse(fallback);
    }

    Optional<String> voters() {
        return find("^ *metadata-voters = (.+)");
    }

    boolean isSecure() {
        return find("^(include) .*security\\.conf").isPresent();
    }

    boolean isTiered() {
        return text.contains("remote-storage.url = \"file");
    }

    private Optional<String> find(String regex) {
        Matcher matcher = Pattern.compile(regex, Pattern.MULTILINE).matcher(text);
        return matcher.find() ? Optional.of(matcher.group(1)) : Optional.empty();
    }
}
