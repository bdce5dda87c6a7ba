package io.millrace.cli.mirror;

import io.millrace.cli.support.CliException;
import io.millrace.client.MillraceClient;
import io.millrace.client.admin.Admin;
import io.millrace.client.admin.TopicDescription;
import io.millrace.client.common.ErrorCode;
import io.millrace.client.common.MillraceException;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.Optional;
import java.util.Set;
import java.util.TreeMap;
import java.util.function.BiPredicate;
import java.util.function.Consumer;
import java.util.function.Predicate;
import java.util.regex.Pattern;
import java.util.stream.Collectors;
import java.util.stream.IntStream;

/**
 * The mirror's topics in the target. The {@link MirrorLedger} maps each one's UUID to its source, so that the mirror
 * never appends to a topic with other content. Not thread-safe.
 */
final class MirroredTopics {

    private static final String CUT_OVER = "cut over";

    /** The settings that describe the source's brokers and not its data. */
    private static final Pattern NOT_COPIED =
            Pattern.compile("min\\.insync\\.replicas|(unclean|remote|local|leader|follower)\\..*");

    /** A standby also tiers what its primary tiers, in its own directory of its own store. */
    private static final Pattern NOT_COPIED_TO_STANDBY =
            Pattern.compile("(unclean|leader|follower|remote\\.restore)\\..*");

    private final MillraceClient client;
    private final Admin admin;
    private final int replicationFactor;
    private final Consumer<String> warn;
    private final MirrorLedger ledger;
    private final boolean standby;
    private final Map<String, TopicDescription> existing = new HashMap<>();
    private final Map<String, Map<String, String>> appliedSettings = new HashMap<>();

    MirroredTopics(
            MillraceClient client, MirrorLedger ledger, boolean standby, int replicationFactor, Consumer<String> warn) {
        this.ledger = ledger;
        this.standby = standby;
        this.client = client;
        this.admin = client.admin();
        this.replicationFactor = replicationFactor;
        this.warn = warn;
    }

    void reload() {
        existing.clear();
        admin.listTopics(false).forEach(topic -> existing.put(topic.name(), topic));
        if (!existing.containsKey(MirrorLedger.TOPIC)) {
            ledger.create(replicationFactor);
        }
        ledger.reload();
    }

    /** Deletes the copies that match, given their name and the id of their source. Returns their names. */
    Set<String> deleteIf(String clusterId, BiPredicate<String, String> isObsolete) {
        Set<String> names = copiesOf(
                clusterId,
                name -> isObsolete.test(name, ledger.get(uuidOf(name)).substring(clusterId.length() + 1)));
        for (String name : names) {
            admin.deleteTopic(name);
            ledger.put(List.of(uuidOf(name), Lineage.DOUBT + uuidOf(name)), "");
            existing.remove(name);
            appliedSettings.remove(name);
        }
        return names;
    }

    String uuidOf(String topic) {
        return Objects.requireNonNull(existing.get(topic)).uuid().toString();
    }

    /** Creates or updates the copy of a topic. Returns false if it has already been cut over. */
    boolean prepare(String clusterId, SourceCluster.Topic source) {
        Map<String, String> retention = new HashMap<>(source.settings());
        retention.keySet().retainAll(SourceCluster.RETENTION_SETTINGS);
        TopicDescription topic = findOrCreate(source.name(), source.partitions(), retention);
        int partitions = topic.partitions().size();
        String origin = clusterId + " " + source.id();
        String recorded = ledger.get(topic.uuid().toString());
        if (CUT_OVER.equals(recorded)) {
            return false;
        }
        boolean isCopy = recorded.isEmpty()
                ? IntStream.range(0, partitions)
                        .allMatch(partition ->
                                client.importer(topic.name(), partition).endOffset() == 0)
                : recorded.equals(origin);
        if (!isCopy || partitions > source.partitions()) {
            throw new CliException(
                    "topic '" + topic.name()
                            + "' exists in the target, but is not a copy of the source's current topic. Delete it, or exclude it with --topics");
        }
        if (recorded.isEmpty()) {
            record(topic, origin);
        }
        if (partitions < source.partitions()) {
            admin.growTopic(topic.name(), source.partitions());
        }
        // Validation would refuse records that are older than the setting, or whose schema is not yet copied.
        applySettings(
                source, name -> standby || (!name.startsWith("deduplication.") && !name.contains("schema.validation")));
        return true;
    }

    /** Ends the mirroring of a topic for good, and turns on its deduplication, which an import does not allow. */
    void finish(SourceCluster.Topic source) {
        applySettings(source, name -> true);
        record(Objects.requireNonNull(existing.get(source.name())), CUT_OVER);
    }

    private TopicDescription findOrCreate(String name, int partitions, Map<String, String> settings) {
        Map<String, String> all = new HashMap<>(settings);
        all.put("deduplication.window.ms", "off");
        all.putIfAbsent("cleanup.policy", "delete"); // the target's default may be to compact
        return existing.computeIfAbsent(name, missing -> admin.createTopic(name, partitions, replicationFactor, all));
    }

    private void record(TopicDescription topic, String origin) {
        ledger.put(List.of(topic.uuid().toString()), origin);
    }

    /** Returns the copies that are not cut over, including those of topics that the source has deleted. */
    Set<String> copiesOf(String clusterId, Predicate<String> selected) {
        return existing.values().stream()
                .filter(topic -> ledger.get(topic.uuid().toString()).startsWith(clusterId + " "))
                .map(TopicDescription::name)
                .filter(selected)
                .collect(Collectors.toSet());
    }

    private void applySettings(SourceCluster.Topic source, Predicate<String> included) {
        Map<String, String> wanted = new TreeMap<>(source.settings());
        wanted.keySet()
                .removeIf(included.negate().or((standby ? NOT_COPIED_TO_STANDBY : NOT_COPIED).asMatchPredicate()));
        // A standby also resets what the primary has reset while no copier ran.
        Map<String, String> found =
                standby ? Objects.requireNonNull(existing.get(source.name())).configs() : Map.of();
        Map<String, String> previous = appliedSettings.getOrDefault(source.name(), found);
        List<String> removed = previous.keySet().stream()
                .filter(name -> !wanted.containsKey(name))
                .toList();
        if (!wanted.equals(previous) && alter(source.name(), wanted, removed).isPresent()) {
            wanted.forEach((name, value) -> alter(source.name(), Map.of(name, value), List.of())
                    .ifPresent(problem ->
                            warn.accept("setting " + name + " of '" + source.name() + "' is not copied: " + problem)));
            removed.forEach(
                    name -> alter(source.name(), Map.of(), List.of(name)).ifPresent(warn));
        }
        appliedSettings.put(source.name(), wanted);
    }

    /** Returns the reason if the target refuses the settings. */
    private Optional<String> alter(String topic, Map<String, String> settings, List<String> reset) {
        try {
            admin.alterTopic(topic, settings, reset);
            return Optional.empty();
        } catch (MillraceException e) {
            if (e.errorCode() != ErrorCode.INVALID_REQUEST) {
                throw e;
            }
            return Optional.of(String.valueOf(e.getMessage()));
        }
    }
}
