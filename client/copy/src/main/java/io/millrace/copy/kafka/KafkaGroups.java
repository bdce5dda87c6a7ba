package io.millrace.copy.kafka;

import com.google.common.collect.Maps;
import com.google.common.collect.Sets;
import io.millrace.copy.Tasks;
import io.millrace.copy.checkpoint.Checkpoints;
import io.millrace.protocol.v1.Checkpoint.Topic;
import io.millrace.protocol.v1.GroupTimeouts;
import io.millrace.protocol.v1.ShareGroupBackup;
import io.millrace.protocol.v1.StateEntry;
import io.millrace.protocol.v1.StateItem;
import java.util.ArrayList;
import java.util.HashMap;
import java.util.HashSet;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.Optional;
import java.util.Set;
import java.util.TreeMap;
import java.util.TreeSet;
import java.util.function.Consumer;
import java.util.function.Predicate;
import java.util.stream.Collectors;
import org.apache.kafka.clients.admin.Admin;
import org.apache.kafka.clients.admin.Config;
import org.apache.kafka.clients.admin.ConfigEntry;
import org.apache.kafka.clients.admin.GroupListing;
import org.apache.kafka.clients.admin.ListConfigResourcesOptions;
import org.apache.kafka.clients.admin.ListConsumerGroupOffsetsSpec;
import org.apache.kafka.clients.admin.ListShareGroupOffsetsSpec;
import org.apache.kafka.common.KafkaException;
import org.apache.kafka.common.KafkaFuture;
import org.apache.kafka.common.config.ConfigResource;
import org.apache.kafka.common.errors.ApiException;
import org.apache.kafka.common.errors.AuthorizationException;
import org.apache.kafka.common.errors.RetriableException;

/** One export of the positions and the settings of a Kafka's consumer groups and share groups. Not thread-safe. */
final class KafkaGroups {
    /** The position of a share group that has not chosen its start in a partition yet. */
    private static final long NOT_STARTED = -4;

    private static final String DELIVERY_LIMIT = "share.delivery.count.limit";
    private static final String SESSION = "consumer.session.timeout.ms";
    private static final String HEARTBEAT = "consumer.heartbeat.interval.ms";
    private static final Map<String, String> SHARE_SETTINGS = Map.of(
            "share.auto.offset.reset",
            "auto.offset.reset",
            "share.isolation.level",
            "isolation.level",
            "share.record.lock.duration.ms",
            "lease.ms",
            "share.renew.acknowledge.enable",
            "lease.renewable",
            "share.partition.max.record.locks",
            "partition.max.leases",
            "share.session.timeout.ms",
            "session.timeout.ms",
            "share.heartbeat.interval.ms",
            "heartbeat.interval.ms",
            "errors.deadletterqueue.topic.name",
            "dead.letter.topic",
            "errors.deadletterqueue.copy.record.enable",
            "dead.letter.copy");

    /** Kafka's defaults for the configs that have another default in a share group of Millrace's own clients. */
    private static final Map<String, String> KAFKA_DEFAULTS = Map.of(
            "share.auto.offset.reset",
            "latest",
            "share.isolation.level",
            "read_uncommitted",
            "share.partition.max.record.locks",
            "2000",
            DELIVERY_LIMIT,
            "5");

    private final Admin admin;
    private final Predicate<String> isSelected;
    private final Consumer<String> warn;
    private final Map<String, StateItem.Builder> consumerGroups = new TreeMap<>();
    private final Map<String, ShareGroupBackup.Builder> shareGroups = new TreeMap<>();
    private final Map<String, String> shareFailures = new HashMap<>();

    KafkaGroups(Admin admin, Predicate<String> isSelected, Consumer<String> warn) {
        this.admin = admin;
        this.isSelected = isSelected.and(name -> !name.isEmpty());
        this.warn = warn;
    }

    /** Reads all groups. One that cannot be read becomes a damaged item, so that it does not stop the others. */
    void read() {
        for (GroupListing group : Tasks.await(admin.listGroups().all())) {
            if (isSelected.test(group.groupId()) && group.protocol().equals("share")) {
                shareGroup(group.groupId());
            } else if (isSelected.test(group.groupId())
                    && Set.of("", "consumer", "streams").contains(group.protocol())) {
                consumerGroup(group.groupId());
            }
        }
        var offsets = admin.listConsumerGroupOffsets(
                Maps.toMap(consumerGroups.keySet(), name -> new ListConsumerGroupOffsetsSpec()));
        var starts =
                admin.listShareGroupOffsets(Maps.toMap(shareGroups.keySet(), name -> new ListShareGroupOffsetsSpec()));
        consumerGroups.forEach((name, item) -> {
            try {
                var commit = item.addEntriesBuilder().getOffsetsBuilder().setGroup(name);
                Maps.filterValues(Tasks.await(offsets.partitionsToOffsetAndMetadata(name)), Objects::nonNull)
                        .forEach((partition, committed) -> commit.addOffsetsBuilder()
                                .setTopic(partition.topic())
                                .setPartition(partition.partition())
                                .setOffset(committed.offset())
                                .setMetadata(committed.metadata()));
            } catch (KafkaException e) {
                item.setDamage(e.toString());
            }
        });
        shareGroups.forEach((name, group) -> {
            try {
                Maps.filterValues(
                                Tasks.await(starts.partitionsToOffsetInfo(name)),
                                it -> it != null && it.startOffset() >= 0)
                        .forEach((partition, start) -> group.addCursorsBuilder()
                                .setTopic(partition.topic())
                                .setPartition(partition.partition())
                                .setPosition(start.startOffset()));
            } catch (KafkaException e) {
                shareFailures.put(name, e.toString());
            }
        });
    }

    /**
     * Adds the settings of the groups. Returns false if the source does not support them, as before Kafka 4.0. The
     * caller should then not ask again, because such a Kafka logs each request as an error.
     */
    boolean readSettings() {
        boolean isMillrace =
                !KafkaCluster.isKafka(Tasks.await(admin.describeFeatures().featureMetadata()));
        Set<String> names = new TreeSet<>(Sets.union(consumerGroups.keySet(), shareGroups.keySet()));
        // A group can have settings before it exists. Listing those needs Kafka 4.1, and a right on the cluster.
        ifSupported(
                        admin.listConfigResources(Set.of(ConfigResource.Type.GROUP), new ListConfigResourcesOptions())
                                .all(),
                        denial -> {})
                .ifPresent(all -> all.stream()
                        .map(ConfigResource::name)
                        .filter(isSelected)
                        .forEach(names::add));
        var results = admin.describeConfigs(names.stream()
                        .map(name -> new ConfigResource(ConfigResource.Type.GROUP, name))
                        .toList())
                .values();
        Set<ConfigResource> unsupported = new HashSet<>(results.keySet());
        results.forEach((group, result) -> ifSupported(result, denial -> {
                    unsupported.remove(group);
                    warn.accept("the settings of group '" + group.name() + "' are not copied: " + denial);
                })
                .ifPresent(config -> {
                    unsupported.remove(group);
                    addSettings(group.name(), config, isMillrace);
                }));
        return results.isEmpty() || unsupported.size() < results.size();
    }

    private static <T> Optional<T> ifSupported(KafkaFuture<T> result, Consumer<String> onDenied) {
        try {
            return Optional.of(Tasks.await(result));
        } catch (AuthorizationException e) {
            onDenied.accept(String.valueOf(e.getMessage()));
        } catch (RetriableException e) {
            throw e;
        } catch (ApiException e) {
            // Each version before Kafka 4.0 has its own error for this.
        }
        return Optional.empty();
    }

    private void addSettings(String group, Config config, boolean isMillrace) {
        var timeouts = GroupTimeouts.newBuilder();
        for (ConfigEntry entry : config.entries()) {
            String name = entry.name();
            if (entry.source() != ConfigEntry.ConfigSource.DYNAMIC_GROUP_CONFIG || entry.value() == null) {
                continue;
            }
            String value = entry.value().trim(); // Kafka accepts whitespace around a value.
            if (name.equals(SESSION)) {
                timeouts.setSessionMillis(Long.parseLong(value));
            } else if (name.equals(HEARTBEAT)) {
                timeouts.setHeartbeatMillis(Long.parseLong(value));
            } else if (name.equals(DELIVERY_LIMIT)) {
                long limit = Long.parseLong(value);
                shareGroup(group)
                        .putSettings(
                                "max.retries", limit == Integer.MAX_VALUE ? "unlimited" : Long.toString(limit - 1));
            } else if (SHARE_SETTINGS.containsKey(name)) {
                shareGroup(group).putSettings(SHARE_SETTINGS.get(name), value);
            } else if (isMillrace) {
                // Millrace shows the settings that Kafka lacks under their own names.
                shareGroup(group).putSettings(name, value);
            } else {
                warn.accept("setting " + name + " of group '" + group + "' is not copied");
            }
        }
        if (isMillrace && shareGroups.containsKey(group) && !hasKafkaDefaults(config)) {
            shareGroup(group).putSettings("defaults", "millrace");
        }
        if (timeouts.build().getSerializedSize() > 0) {
            consumerGroup(group).addEntriesBuilder().setGroupTimeouts(timeouts.setGroup(group));
        }
    }

    /**
     * Infers a Millrace group's setting {@code defaults}, which Kafka's protocol does not show, from the values that
     * the group does not override. If it overrides all of {@link #KAFKA_DEFAULTS}, the setting is unknown. False is
     * then the safe result, because Millrace's defaults discard no dead letters.
     */
    private static boolean hasKafkaDefaults(Config config) {
        return config.entries().stream()
                .anyMatch(entry -> entry.isDefault()
                        && KAFKA_DEFAULTS.containsKey(entry.name())
                        && KAFKA_DEFAULTS.get(entry.name()).equals(entry.value()));
    }

    private StateItem.Builder consumerGroup(String name) {
        return consumerGroups.computeIfAbsent(
                name,
                added -> StateItem.newBuilder().setKind(StateItem.Kind.GROUP).setName(name));
    }

    private ShareGroupBackup.Builder shareGroup(String name) {
        return shareGroups.computeIfAbsent(
                name, added -> ShareGroupBackup.newBuilder().setGroup(name).putSettings("defaults", "kafka"));
    }

    /** Returns what was read. A share group gets a cursor for each partition of its topics, as in a Millrace. */
    List<StateItem> items(Map<String, Topic> topics) {
        List<StateItem> items = new ArrayList<>(
                consumerGroups.values().stream().map(StateItem.Builder::build).toList());
        shareGroups.forEach((name, group) -> {
            Map<String, Map<Integer, Long>> positions = group.getCursorsList().stream()
                    .collect(Collectors.groupingBy(
                            it -> it.getTopic(), Collectors.toMap(it -> it.getPartition(), it -> it.getPosition())));
            group.clearCursors();
            for (var partition : Checkpoints.partitionsOf(
                    Maps.filterKeys(topics, positions::containsKey).values())) {
                String topic = partition.topic().getName();
                group.addCursorsBuilder()
                        .setTopic(topic)
                        .setPartition(partition.number())
                        .setPosition(
                                positions.getOrDefault(topic, Map.of()).getOrDefault(partition.number(), NOT_STARTED));
            }
            items.add(StateItem.newBuilder()
                    .setKind(StateItem.Kind.SHARE_GROUP)
                    .setName(name)
                    .setDamage(shareFailures.getOrDefault(name, ""))
                    .addEntries(StateEntry.newBuilder().setShareGroup(group))
                    .build());
        });
        return items;
    }
}
