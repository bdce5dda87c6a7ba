package io.millrace.copy.log;

import static io.millrace.copy.CopyException.refuseIf;

import com.google.common.collect.Iterables;
import com.google.common.collect.Maps;
import io.millrace.client.MillraceClient;
import io.millrace.client.admin.Admin;
import io.millrace.client.admin.TopicDescription;
import io.millrace.client.common.ErrorCode;
import io.millrace.client.common.MillraceException;
import io.millrace.copy.Tasks;
import io.millrace.protocol.v1.Checkpoint.Topic;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.Optional;
import java.util.OptionalInt;
import java.util.TreeMap;
import java.util.function.BiConsumer;
import java.util.function.Consumer;
import java.util.stream.IntStream;

/**
 * The creation and the settings of copied topics. Each copy has an {@link Origin}, so that no tool appends to a topic
 * with other content. Not thread-safe.
 */
public final class TopicCopier {
    /** The time after which refused settings are tried again. */
    private static final long RETRY_MILLIS = 30_000;

    private final MillraceClient client;
    private final Admin admin;
    private final CopierStore store;
    private final String cluster;
    private final int replicationFactor;
    private final Consumer<String> warn;
    private final Map<String, TopicDescription> existing = new HashMap<>();
    private final Map<List<?>, Long> refusedAtMillis = new HashMap<>();

    /** @param cluster names the source in the origins */
    public TopicCopier(
            MillraceClient client, CopierStore store, String cluster, int replicationFactor, Consumer<String> warn) {
        this.client = client;
        this.admin = client.admin();
        this.store = store;
        this.cluster = cluster;
        this.replicationFactor = replicationFactor;
        this.warn = warn;
    }

    /** The lookup is linearizable, because a deleted copy's origin must not apply to a new topic of the same name. */
    public void reload() {
        List<TopicDescription> current = client.backups().currentTopics();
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
        existing.keySet().forEach(name -> originOf(name)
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
    }

    /** Changes the overrides of a topic, and warns of those that the target refuses. */
    public void copySettings(String topic, Map<String, String> wanted, Map<String, String> current) {
        reconcile("'" + topic + "'", wanted, current, (changed, reset) -> admin.alterTopic(topic, changed, reset));
    }

    /** Like {@link #copySettings}, for the cluster's defaults. */
    public void copyDefaults(Map<String, String> wanted, Map<String, String> current) {
        reconcile(
                "the cluster",
                wanted,
                current,
                (changed, reset) -> admin.alterBrokerConfig(OptionalInt.empty(), changed, reset));
    }

    private void reconcile(
            String subject,
            Map<String, String> wanted,
            Map<String, String> current,
            BiConsumer<Map<String, String>, List<String>> alter) {
        List<?> change = List.of(subject, wanted, current);
        refusedAtMillis.values().removeIf(millis -> Tasks.nowMillis() - millis > RETRY_MILLIS);
        if (wanted.equals(current) || refusedAtMillis.containsKey(change)) {
            return;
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
                            .ifPresent(problem ->
                                    warn.accept("setting " + name + " of " + subject + " is not copied: " + problem));
                }
            }
            refusedAtMillis.put(change, Tasks.nowMillis());
        }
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
