package io.millrace.cli.admin;

import io.millrace.cli.support.JsonObject;
import io.millrace.cli.support.Table;
import io.millrace.protocol.ByteSize;
import io.millrace.protocol.TopicName;
import io.millrace.protocol.v1.Affected;
import io.millrace.protocol.v1.Broker;
import io.millrace.protocol.v1.BrokerState;
import io.millrace.protocol.v1.GetHealthResponse;
import io.millrace.protocol.v1.GetHealthResponse.Status;
import io.millrace.protocol.v1.GetMetadataResponse;
import io.millrace.protocol.v1.Partition;
import io.millrace.protocol.v1.Problem;
import io.millrace.protocol.v1.RebalanceReplicasResponse;
import io.millrace.protocol.v1.Topic;
import java.time.Duration;
import java.time.Instant;
import java.util.ArrayList;
import java.util.Comparator;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.TreeMap;
import java.util.stream.Collectors;
import java.util.stream.IntStream;

/** A snapshot of the cluster's health, merged from the reports of all brokers. It can be rendered as text or JSON. */
final class ClusterStatus {
    private static final int AFFECTED_SHOWN = 5;
    private static final String BROKERS_LEGEND =
            "(MAX LAG: log entries by which the slowest follower is behind this broker's leaders)\n";
    private static final String TOPICS_LEGEND =
            "(ONLINE: partitions that have a leader; BROKER N: leaders/replicas on that broker)\n";

    private final GetMetadataResponse cluster;
    private final Map<Integer, BrokerState> listings = new TreeMap<>();
    private final List<Topic> topics;
    private final Map<Integer, GetHealthResponse> health;
    private final Instant at;
    private final List<Problem> problems;

    /** @param health the reports of the brokers that responded, by broker id */
    ClusterStatus(
            GetMetadataResponse cluster,
            List<BrokerState> listings,
            List<Topic> topics,
            Map<Integer, GetHealthResponse> health,
            Instant at) {
        this.cluster = cluster;
        listings.forEach(broker -> this.listings.put(broker.getBroker().getId(), broker));
        this.topics =
                topics.stream().sorted(Comparator.comparing(Topic::getName)).toList();
        this.health = new TreeMap<>(health);
        this.at = at;
        List<Problem> all = new ArrayList<>();
        this.health.values().forEach(broker -> all.addAll(broker.getProblemsList()));
        unresponsive().ifPresent(all::add);
        this.problems = merged(all);
    }

    boolean isHealthy() {
        return problems.isEmpty();
    }

    /** Returns the names of the problems, or empty if the cluster is healthy. */
    Optional<String> problemNames() {
        return problems.stream().map(Problem::getName).reduce((first, second) -> first + ", " + second);
    }

    private Status status() {
        return problems.isEmpty() ? Status.OK : problems.get(0).getSeverity();
    }

    /** Merges problems of the same kind from several brokers, and keeps the earliest start time. */
    static List<Problem> merged(List<Problem> all) {
        Map<String, List<Problem>> kinds = new LinkedHashMap<>();
        all.forEach(problem -> kinds.computeIfAbsent(problem.getName(), name -> new ArrayList<>())
                .add(problem));
        return kinds.values().stream()
                .map(ClusterStatus::mergeReports)
                .sorted(Comparator.comparing(Problem::getSeverity).reversed())
                .toList();
    }

    /**
     * Merges the reports of one kind of problem. Each broker lists only the first few affected resources. If the lists
     * overlap, the brokers count the same resources. Otherwise their counts are added.
     */
    private static Problem mergeReports(List<Problem> reports) {
        Map<String, Affected> subjects = new LinkedHashMap<>();
        reports.stream()
                .flatMap(problem -> problem.getAffectedList().stream())
                .forEach(resource -> subjects.merge(
                        resource.getSubject(), resource, (a, b) -> a.getSinceMillis() > b.getSinceMillis() ? b : a));
        Problem first = reports.get(0);
        int listed = reports.stream().mapToInt(Problem::getAffectedCount).sum();
        IntStream counts = reports.stream().mapToInt(Problem::getCount);
        int count = listed == subjects.size() ? counts.sum() : counts.max().orElse(0);
        long sinceMillis = subjects.values().stream()
                .mapToLong(Affected::getSinceMillis)
                .min()
                .orElse(first.getSinceMillis());
        // A severity that a later release has added counts as critical.
        Status severity = first.getSeverity() == Status.UNRECOGNIZED ? Status.CRITICAL : first.getSeverity();
        return first.toBuilder()
                .setSeverity(severity)
                .setCount(Math.max(subjects.size(), count))
                .setSinceMillis(sinceMillis)
                .clearAffected()
                .addAllAffected(subjects.values())
                .build();
    }

    /** Returns a problem for the brokers that their peers can reach but that did not respond to this client. */
    private Optional<Problem> unresponsive() {
        List<Affected> unresponsive = cluster.getBrokersList().stream()
                .filter(broker -> broker.getAlive() && !health.containsKey(broker.getId()))
                .map(broker -> Affected.newBuilder()
                        .setSubject("broker " + broker.getId())
                        .setDetail("no response at " + BrokerCommands.address(broker)
                                + ", although other brokers can reach it")
                        .setSinceMillis(at.toEpochMilli())
                        .build())
                .toList();
        if (unresponsive.isEmpty()) {
            return Optional.empty();
        }
        return Optional.of(Problem.newBuilder()
                .setName("NO_RESPONSE")
                .setSeverity(Status.WARNING)
                .setCount(unresponsive.size())
                .setSinceMillis(at.toEpochMilli())
                .setRemedy("Check that its client port is reachable from this host, and check"
                        + " millrace.client.advertised-host.")
                .addAllAffected(unresponsive)
                .build());
    }

    // ------------------------------------------------------------------------------------------------ text output

    String text() {
        StringBuilder text = new StringBuilder();
        text.append("cluster ")
                .append(cluster.getClusterId())
                .append(": ")
                .append(status())
                .append("\n\n");
        text.append(brokers()).append(BROKERS_LEGEND);
        text.append(BrokerCommands.blockedDrains(List.copyOf(listings.values())));
        if (!topics.isEmpty()) {
            text.append("\n").append(partitions()).append(TOPICS_LEGEND);
        }
        text.append(twoReplicasAdvice());
        problems.forEach(problem -> text.append("\n").append(format(problem)));
        return text.toString();
    }

    /**
     * Lists the users' topics that have a partition with two replicas. This is not a health problem: the owner may have
     * chosen two replicas, and scripts that wait for a healthy cluster must not wait forever.
     */
    private String twoReplicasAdvice() {
        String commands = topics.stream()
                .filter(topic -> !TopicName.isInternal(topic.getName()))
                .filter(topic ->
                        topic.getPartitionsList().stream().anyMatch(partition -> partition.getReplicasCount() == 2))
                .map(topic -> "  millrace topic reassign " + topic.getName() + " --replication-factor 3\n")
                .collect(Collectors.joining());
        return commands.isEmpty()
                ? ""
                : "\nTopics with 2 replicas tolerate no broker failure or restart,"
                        + " because a Raft majority needs both.\n"
                        + "To give them 3 replicas, " + (cluster.getBrokersCount() < 3 ? "add a broker and " : "")
                        + "run:\n" + commands;
    }

    /** Returns a hint if a replica rebalance is in progress or recommended, and otherwise an empty string. */
    static String rebalanceHint(RebalanceReplicasResponse plan) {
        if (plan.getInProgress()) {
            return "\na replica rebalance is in progress: follow it with 'millrace broker list', or stop it with"
                    + " 'millrace cluster rebalance-replicas --stop'\n";
        }
        return plan.getRecommended()
                ? "\nreplicas are unbalanced (" + plan.getMoves(0).getReason()
                        + "): run 'millrace cluster rebalance-replicas', or preview it with --dry-run\n"
                : "";
    }

    private Table brokers() {
        Table table = new Table(
                "BROKER", "STATE", "LEADERS", "REPLICAS", "UNDER-REPLICATED", "MAX LAG", "DISK FREE", "ADDRESS");
        for (Broker broker : cluster.getBrokersList()) {
            GetHealthResponse report = health.get(broker.getId());
            String state = (report != null ? "up" : broker.getAlive() ? "no response" : "down")
                    + ClusterCommand.controllerSuffix(cluster, broker)
                    + listing(broker).map(BrokerCommands::drainSuffix).orElse("");
            if (report == null) {
                table.row(broker.getId(), state, "-", "-", "-", "-", "-", BrokerCommands.address(broker));
            } else {
                table.row(
                        broker.getId(),
                        state,
                        report.getLeaders(),
                        report.getReplicas(),
                        report.getUnderReplicated(),
                        report.getLagEntriesMax(),
                        bytes(report.getDiskFreeBytes()),
                        BrokerCommands.address(broker));
            }
        }
        return table;
    }

    private Optional<BrokerState> listing(Broker broker) {
        return Optional.ofNullable(listings.get(broker.getId()));
    }

    /** Returns a table of how many partitions of each topic each broker leads and hosts. */
    private Table partitions() {
        List<String> header = new ArrayList<>(List.of("TOPIC", "PARTITIONS", "ONLINE"));
        cluster.getBrokersList().forEach(broker -> header.add("BROKER " + broker.getId()));
        Table table = new Table(header.toArray(String[]::new));
        for (Topic topic : topics) {
            List<Object> row = new ArrayList<>();
            row.add(topic.getName());
            row.add(topic.getPartitionsCount());
            row.add(topic.getPartitionsList().stream()
                    .filter(Partition::hasLeader)
                    .count());
            for (Broker broker : cluster.getBrokersList()) {
                long led = topic.getPartitionsList().stream()
                        .filter(partition -> partition.hasLeader() && partition.getLeader() == broker.getId())
                        .count();
                long hosted = topic.getPartitionsList().stream()
                        .filter(partition -> partition.getReplicasList().contains(broker.getId()))
                        .count();
                row.add(hosted == 0 && led == 0 ? "-" : led + "/" + hosted);
            }
            table.row(row.toArray());
        }
        return table;
    }

    private String format(Problem problem) {
        StringBuilder text = new StringBuilder();
        text.append(problem.getSeverity())
                .append(' ')
                .append(problem.getName())
                .append(problem.getCount() > 1 ? " (" + problem.getCount() + ")" : "")
                .append(", for ")
                .append(age(Duration.between(Instant.ofEpochMilli(problem.getSinceMillis()), at)))
                .append('\n');
        problem.getAffectedList().stream()
                .limit(AFFECTED_SHOWN)
                .forEach(resource -> text.append("  ")
                        .append(resource.getSubject())
                        .append(resource.getDetail().isEmpty() ? "" : ": " + resource.getDetail())
                        .append('\n'));
        if (problem.getCount() > AFFECTED_SHOWN) {
            text.append("  and ").append(problem.getCount() - AFFECTED_SHOWN).append(" more\n");
        }
        return text.append("  -> ").append(problem.getRemedy()).append('\n').toString();
    }

    /** Formats an age. Clock skew between the broker and this host can make it negative, which is shown as 0. */
    static String age(Duration age) {
        long seconds = Math.max(0, age.toSeconds());
        return seconds < 120 ? seconds + " s" : seconds < 7_200 ? seconds / 60 + " min" : seconds / 3_600 + " h";
    }

    private static String bytes(long bytes) {
        return bytes < 0 ? "-" : ByteSize.format(bytes);
    }

    // ------------------------------------------------------------------------------------------------ JSON output

    JsonObject toJson() {
        return JsonObject.of("clusterId", cluster.getClusterId())
                .with("atMillis", at.toEpochMilli())
                .with("status", status().name())
                .with("controllerId", cluster.hasControllerId() ? cluster.getControllerId() : null)
                .with("brokers", cluster.getBrokersList(), this::brokerJson)
                .with(
                        "topics",
                        topics,
                        topic -> JsonObject.of("name", topic.getName()).with("partitions", topic.getPartitionsList()))
                .with("problems", problems);
    }

    private JsonObject brokerJson(Broker broker) {
        return JsonObject.of("broker", broker)
                .with(
                        "draining",
                        listing(broker).filter(BrokerState::getDraining).isPresent())
                .with("responsive", health.containsKey(broker.getId()))
                .with("health", health.get(broker.getId()));
    }
}
