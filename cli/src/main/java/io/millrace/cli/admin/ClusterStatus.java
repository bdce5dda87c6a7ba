package io.millrace.cli.admin;

import io.millrace.cli.support.JsonObject;
import io.millrace.cli.support.Table;
import io.millrace.client.admin.BrokerHealth;
import io.millrace.client.admin.BrokerHealth.Affected;
import io.millrace.client.admin.BrokerHealth.Problem;
import io.millrace.client.admin.BrokerHealth.Status;
import io.millrace.client.admin.BrokerListing;
import io.millrace.client.admin.ClusterDescription;
import io.millrace.client.admin.ClusterDescription.BrokerDescription;
import io.millrace.client.admin.ReplicaRebalancePlan;
import io.millrace.client.admin.TopicDescription;
import io.millrace.protocol.ByteSize;
import io.millrace.protocol.TopicName;
import java.time.Duration;
import java.time.Instant;
import java.util.ArrayList;
import java.util.Comparator;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.OptionalInt;
import java.util.OptionalLong;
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

    private final ClusterDescription cluster;
    private final Map<Integer, BrokerListing> listings = new TreeMap<>();
    private final List<TopicDescription> topics;
    private final Map<Integer, BrokerHealth> health;
    private final Instant at;
    private final List<Problem> problems;

    /** @param health the reports of the brokers that responded, by broker id */
    ClusterStatus(
            ClusterDescription cluster,
            List<BrokerListing> listings,
            List<TopicDescription> topics,
            Map<Integer, BrokerHealth> health,
            Instant at) {
        this.cluster = cluster;
        listings.forEach(broker -> this.listings.put(broker.id(), broker));
        this.topics = topics;
        this.health = new TreeMap<>(health);
        this.at = at;
        List<Problem> all = new ArrayList<>();
        this.health.values().forEach(broker -> all.addAll(broker.problems()));
        unresponsive().ifPresent(all::add);
        this.problems = merged(all);
    }

    boolean isHealthy() {
        return problems.isEmpty();
    }

    /** Returns the names of the problems, or empty if the cluster is healthy. */
    Optional<String> problemNames() {
        return problems.stream().map(Problem::name).reduce((first, second) -> first + ", " + second);
    }

    private Status status() {
        return problems.isEmpty() ? Status.OK : problems.get(0).severity();
    }

    /** Merges problems of the same kind from several brokers, and keeps the earliest start time. */
    static List<Problem> merged(List<Problem> all) {
        Map<String, List<Problem>> kinds = new LinkedHashMap<>();
        all.forEach(problem ->
                kinds.computeIfAbsent(problem.name(), name -> new ArrayList<>()).add(problem));
        return kinds.values().stream()
                .map(ClusterStatus::mergeReports)
                .sorted(Comparator.comparing(Problem::severity).reversed())
                .toList();
    }

    /**
     * Merges the reports of one kind of problem. Each broker lists only the first few affected resources. If the lists
     * overlap, the brokers count the same resources. Otherwise their counts are added.
     */
    private static Problem mergeReports(List<Problem> reports) {
        Map<String, Affected> subjects = new LinkedHashMap<>();
        reports.stream()
                .flatMap(problem -> problem.affected().stream())
                .forEach(resource -> subjects.merge(
                        resource.subject(), resource, (a, b) -> a.since().isAfter(b.since()) ? b : a));
        Problem first = reports.get(0);
        int listed =
                reports.stream().mapToInt(problem -> problem.affected().size()).sum();
        IntStream counts = reports.stream().mapToInt(Problem::count);
        int count = listed == subjects.size() ? counts.sum() : counts.max().orElse(0);
        return new Problem(
                first.name(),
                first.severity(),
                Math.max(subjects.size(), count),
                subjects.values().stream()
                        .map(Affected::since)
                        .min(Comparator.naturalOrder())
                        .orElse(first.since()),
                first.remedy(),
                List.copyOf(subjects.values()));
    }

    /** Returns a problem for the brokers that their peers can reach but that did not respond to this client. */
    private Optional<Problem> unresponsive() {
        List<Affected> unresponsive = cluster.brokers().stream()
                .filter(broker -> broker.alive() && !health.containsKey(broker.id()))
                .map(broker -> new Affected(
                        "broker " + broker.id(),
                        "no response at " + broker.address() + ", although other brokers can reach it",
                        at))
                .toList();
        return problem(
                "NO_RESPONSE",
                unresponsive,
                "Check that its client port is reachable from this host, and check millrace.client.advertised-host.");
    }

    private static Optional<Problem> problem(String name, List<Affected> affected, String remedy) {
        return affected.isEmpty()
                ? Optional.empty()
                : Optional.of(new Problem(
                        name, Status.WARNING, affected.size(), affected.get(0).since(), remedy, affected));
    }

    // ------------------------------------------------------------------------------------------------ text output

    String text() {
        StringBuilder text = new StringBuilder();
        text.append("cluster ")
                .append(cluster.clusterId())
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
                .filter(topic -> !TopicName.isInternal(topic.name()))
                .filter(topic -> topic.partitions().stream()
                        .anyMatch(partition -> partition.replicas().size() == 2))
                .map(topic -> "  millrace topic reassign " + topic.name() + " --replication-factor 3\n")
                .collect(Collectors.joining());
        return commands.isEmpty()
                ? ""
                : "\nTopics with 2 replicas tolerate no broker failure or restart,"
                        + " because a Raft majority needs both.\n"
                        + "To give them 3 replicas, " + (cluster.brokers().size() < 3 ? "add a broker and " : "")
                        + "run:\n" + commands;
    }

    /** Returns a hint if a replica rebalance is in progress or recommended, and otherwise an empty string. */
    static String rebalanceHint(ReplicaRebalancePlan plan) {
        if (plan.inProgress()) {
            return "\na replica rebalance is in progress: follow it with 'millrace broker list', or stop it with"
                    + " 'millrace cluster rebalance-replicas --stop'\n";
        }
        return plan.recommended()
                ? "\nreplicas are unbalanced (" + plan.reassignments().get(0).reason()
                        + "): run 'millrace cluster rebalance-replicas', or preview it with --dry-run\n"
                : "";
    }

    private Table brokers() {
        Table table = new Table(
                "BROKER", "STATE", "LEADERS", "REPLICAS", "UNDER-REPLICATED", "MAX LAG", "DISK FREE", "ADDRESS");
        for (BrokerDescription broker : cluster.brokers()) {
            boolean isController = cluster.controllerId().equals(OptionalInt.of(broker.id()));
            BrokerHealth report = health.get(broker.id());
            String state = (report != null ? "up" : broker.alive() ? "no response" : "down")
                    + (isController ? ", controller" : "")
                    + listing(broker).map(BrokerCommands::drainSuffix).orElse("");
            if (report == null) {
                table.row(broker.id(), state, "-", "-", "-", "-", "-", broker.address());
            } else {
                table.row(
                        broker.id(),
                        state,
                        report.leaders(),
                        report.replicas(),
                        report.underReplicated(),
                        report.lagEntriesMax(),
                        bytes(report.diskFreeBytes()),
                        broker.address());
            }
        }
        return table;
    }

    private Optional<BrokerListing> listing(BrokerDescription broker) {
        return Optional.ofNullable(listings.get(broker.id()));
    }

    /** Returns a table of how many partitions of each topic each broker leads and hosts. */
    private Table partitions() {
        List<String> header = new ArrayList<>(List.of("TOPIC", "PARTITIONS", "ONLINE"));
        cluster.brokers().forEach(broker -> header.add("BROKER " + broker.id()));
        Table table = new Table(header.toArray(String[]::new));
        for (TopicDescription topic : topics) {
            List<Object> row = new ArrayList<>();
            row.add(topic.name());
            row.add(topic.partitions().size());
            row.add(topic.partitions().stream()
                    .filter(partition -> partition.leader().isPresent())
                    .count());
            for (BrokerDescription broker : cluster.brokers()) {
                long led = topic.partitions().stream()
                        .filter(partition -> partition.leader().equals(OptionalInt.of(broker.id())))
                        .count();
                long hosted = topic.partitions().stream()
                        .filter(partition -> partition.replicas().contains(broker.id()))
                        .count();
                row.add(hosted == 0 && led == 0 ? "-" : led + "/" + hosted);
            }
            table.row(row.toArray());
        }
        return table;
    }

    private String format(Problem problem) {
        StringBuilder text = new StringBuilder();
        text.append(problem.severity())
                .append(' ')
                .append(problem.name())
                .append(problem.count() > 1 ? " (" + problem.count() + ")" : "")
                .append(", for ")
                .append(age(Duration.between(problem.since(), at)))
                .append('\n');
        problem.affected().stream().limit(AFFECTED_SHOWN).forEach(resource -> text.append("  ")
                .append(resource.subject())
                .append(resource.detail().isEmpty() ? "" : ": " + resource.detail())
                .append('\n'));
        if (problem.count() > AFFECTED_SHOWN) {
            text.append("  and ").append(problem.count() - AFFECTED_SHOWN).append(" more\n");
        }
        return text.append("  -> ").append(problem.remedy()).append('\n').toString();
    }

    /** Formats an age. Clock skew between the broker and this host can make it negative, which is shown as 0. */
    static String age(Duration age) {
        long seconds = Math.max(0, age.toSeconds());
        return seconds < 120 ? seconds + " s" : seconds < 7_200 ? seconds / 60 + " min" : seconds / 3_600 + " h";
    }

    private static String bytes(OptionalLong bytes) {
        return bytes.isEmpty() ? "-" : ByteSize.format(bytes.getAsLong());
    }

    // ------------------------------------------------------------------------------------------------ JSON output

    JsonObject toJson() {
        return JsonObject.of("clusterId", cluster.clusterId())
                .with("at", at)
                .with("status", status())
                .with("controllerId", cluster.controllerId())
                .with("brokers", cluster.brokers(), this::brokerJson)
                .with("topics", topics, ClusterStatus::topicJson)
                .with("problems", problems, problem -> JsonObject.of(problem).rename("name", "problem"));
    }

    private JsonObject brokerJson(BrokerDescription broker) {
        BrokerHealth report = health.get(broker.id());
        JsonObject json = ClusterCommand.toJson(broker)
                .without("listeners")
                .with(
                        "draining",
                        listing(broker).filter(BrokerListing::draining).isPresent())
                .with("responsive", report != null);
        return report == null
                ? json
                : json.withAll(report).without("brokerId").without("problems").withoutNulls();
    }

    private static JsonObject topicJson(TopicDescription topic) {
        return JsonObject.of("name", topic.name()).with("partitions", topic.partitions(), partition -> new JsonObject()
                .with("partition", partition.partition())
                .with("leader", partition.leader())
                .with("replicas", partition.replicas()));
    }
}
