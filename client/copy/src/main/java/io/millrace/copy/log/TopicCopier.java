package io.millrace.copy.log;

import static io.millrace.copy.CopyException.refuseIf;

import com.google.common.collect.Iterables;
import com.google.common.collect.Maps;
import io.millrace.client.MillraceClient;
import io.millrace.client.admin.Admin;
import io.millrace.client.admin.TopicChange;
import io.millrace.client.admin.TopicDescription;
import io.millrace.client.common.ErrorCode;
import io.millrace.client.common.MillraceException;
import io.millrace.copy.Tasks;
import io.millrace.protocol.security.Principal;
import io.millrace.protocol.v1.AdminServiceGrpc;
import io.millrace.protocol.v1.AlterBrokerConfigRequest;
import io.millrace.protocol.v1.Checkpoint.Topic;
import java.time.Duration;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.Optional;
import java.util.TreeMap;
import java.util.function.BiConsumer;
import java.util.function.Consumer;
import java.util.stream.IntStream;

/**
 * The class that creates, configures and deletes the copies of topics. It stores an {@link Origin} for each copy, so
 * that no tool appends to a topic with other content. Not thread-safe.
 */
public final class TopicCopier {
    /** The time after which refused settings are tried again. */
    private static final long RETRY_MILLIS = 30_000;

    /** The owner of a topic changes independently of its settings, so each has its own key. */
    private record ChangeKey(String subject, boolean isOwner) {}

    private final MillraceClient client;
    private final Admin admin;
    private final CopierStore store;
    private final String cluster;
    private final int replicationFactor;
    private final Consumer<String> warn;
    private final Map<String, TopicDescription> existing = new HashMap<>();
    private final Map<List<?>, Long> refusedAtMillis = new HashMap<>();

    /**
     * The change that was last sent for each topic, and for the cluster's defaults. If the same change is needed again
     * in the next round, it has had no effect. It is then retried only after {@link #RETRY_MILLIS}, like a refused one.
     */
    private final Map<ChangeKey, List<?>> latestChanges = new HashMap<>();

    /** @param cluster the value of {@link Origin#cluster} for the copies */
    public TopicCopier(
            MillraceClient client, CopierStore store, String cluster, int replicationFactor, Consumer<String> warn) {
        this.client = client;
        this.admin = client.admin();
        this.store = store;
        this.cluster = cluster;
        this.replicationFactor = replicationFactor;
        this.warn = warn;
    }

    /**
     * Reads the target's topics and its copier store again. The read is linearizable. With stale metadata, a new topic
     * would appear under the UUID of a deleted copy with the same name, and would be taken for that copy.
     */
    public void reload() {
        List<TopicDescription> current = client.admin().currentTopics();
        existing.clear();
        current.forEach(topic -> existing.put(topic.name(), topic));
        store.reload();
    }

    public String uuidOf(String topic) {
        return Objects.requireNonNull(existing.get(topic)).uuid().toString();
    }

    public long idOf(String topic) {
        return Objects.requireNonNull(existing.get(topic)).id();
    }

    public Optional<Origin> originOf(String topic) {
        return existing.containsKey(topic) ? Origin.of(uuidOf(topic), store.entries()) : Optional.empty();
    }

    public void setOrigin(String topic, Origin origin) {
        store.put(List.of(uuidOf(topic)), CopierStore.encode(origin));
    }

    /** Returns the id of each copy's source by name, also if the source has deleted that topic. */
    public Map<String, String> sourceIds() {
        Map<String, String> ids = new TreeMap<>();
        existing.keySet()
                .forEach(name -> originOf(name)
                        .filter(it -> it.cluster().equals(cluster))
                        .ifPresent(it -> ids.put(name, it.topicId())));
        return ids;
    }

    /** Creates the copy of a topic or adds partitions, if necessary. An empty topic of the target can become a copy. */
    public void prepare(Topic source, Map<String, String> initialSettings) {
        String name = source.getName();
        int partitions = source.getPartitionsCount();
        boolean isNew = !existing.containsKey(name);
        if (isNew) {
            TopicDescription created = admin.createTopic(name, partitions, replicationFactor, initialSettings);
            existing.put(name, created);
            created.warnings().forEach(warn);
        }
        int existingPartitions =
                Objects.requireNonNull(existing.get(name)).partitions().size();
        Origin origin = new Origin(cluster, source.getId());
        boolean isCopy = originOf(name)
                .map(origin::equals)
                .orElseGet(() -> isNew
                        || IntStream.range(0, existingPartitions)
                                .allMatch(it -> client.importer(name, it).endOffset() == 0));
        refuseIf(
                !isCopy || existingPartitions > partitions,
                "topic '" + name + "' exists in the target, but is not a copy of the source's current topic. Delete"
                        + " it, or exclude it with --topics");
        setOrigin(name, origin);
        if (existingPartitions < partitions) {
            existing.put(name, admin.growTopic(name, partitions));
        }
    }

    public void delete(String topic) {
        admin.deleteTopic(topic);
        store.put(List.of(uuidOf(topic)), "");
        existing.remove(topic);
        latestChanges.keySet().removeIf(key -> key.subject().equals("'" + topic + "'"));
    }

    /** Changes the overrides of a topic, and warns of those that the target refuses. */
    public void copySettings(String topic, Map<String, String> wanted, Map<String, String> current) {
        reconcile(
                new ChangeKey("'" + topic + "'", false),
                wanted,
                current,
                (changed, reset) -> admin.alterTopic(topic, changed, reset));
    }

    /** Gives a copy the owner of its source, and warns if the target refuses that. An owner cannot be removed. */
    public void copyOwner(String topic, String wanted, String current) {
        if (!wanted.isEmpty()) {
            TopicChange change = TopicChange.ofOwner(topic, Principal.ofOwner(wanted));
            reconcile(
                    new ChangeKey("'" + topic + "'", true),
                    Map.of("owner", wanted),
                    Map.of("owner", current),
                    (changed, reset) -> admin.alterTopic(change, Duration.ZERO));
        }
    }

    /** Like {@link #copySettings}, for the cluster's defaults. */
    public void copyDefaults(Map<String, String> wanted, Map<String, String> current) {
        reconcile(
                new ChangeKey("the cluster", false),
                wanted,
                current,
                (changed, reset) -> client.call(
                        AdminServiceGrpc.getAlterBrokerConfigMethod(),
                        AlterBrokerConfigRequest.newBuilder()
                                .putAllSettings(changed)
                                .addAllResetSettings(reset)
                                .build()));
    }

    private void reconcile(
            ChangeKey key,
            Map<String, String> wanted,
            Map<String, String> current,
            BiConsumer<Map<String, String>, List<String>> alter) {
        List<?> change = List.of(key, wanted, current);
        refusedAtMillis.values().removeIf(millis -> Tasks.nowMillis() - millis > RETRY_MILLIS);
        if (wanted.equals(current)) {
            latestChanges.remove(key);
            return;
        } else if (refusedAtMillis.containsKey(change)) {
            return;
        } else if (change.equals(latestChanges.remove(key))) {
            // The target has accepted this change, but the values still differ. It stores each value in a canonical
            // form, and Kafka can spell the same value differently.
            refusedAtMillis.put(change, Tasks.nowMillis());
        }
        List<String> removed = current.keySet().stream()
                .filter(name -> !wanted.containsKey(name))
                .toList();
        if (refusalOf(() -> alter.accept(wanted, removed)).isPresent()) {
            for (String name : Iterables.concat(removed, wanted.keySet())) {
                if (!Objects.equals(wanted.get(name), current.get(name))) {
                    refusalOf(() -> alter.accept(
                                    Maps.filterKeys(wanted, name::equals),
                                    removed.contains(name) ? List.of(name) : List.of()))
                            .ifPresent(problem -> warn.accept(
                                    "setting " + name + " of " + key.subject() + " is not copied: " + problem));
                }
            }
            refusedAtMillis.put(change, Tasks.nowMillis());
        }
        latestChanges.put(key, change);
    }

    private static Optional<String> refusalOf(Runnable change) {
        try {
            change.run();
            return Optional.empty();
        } catch (MillraceException e) {
            if (e.errorCode() != ErrorCode.INVALID_REQUEST) {
                throw e;
            }
            return Optional.of(String.valueOf(e.getMessage()));
        }
    }
}
