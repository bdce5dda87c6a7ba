package io.millrace.copy.standby;

import com.google.common.collect.Lists;
import com.google.common.collect.Maps;
import io.millrace.client.MillraceClient;
import io.millrace.copy.CopyListener;
import io.millrace.copy.Tasks;
import io.millrace.copy.checkpoint.Checkpoints;
import io.millrace.copy.checkpoint.Checkpoints.Partition;
import io.millrace.copy.kafka.KafkaCluster;
import io.millrace.copy.log.CopierStore;
import io.millrace.copy.log.LogBounds;
import io.millrace.copy.log.RecordCopier;
import io.millrace.copy.log.TopicCopier;
import io.millrace.protocol.TopicPartition;
import io.millrace.protocol.record.RecordBatch;
import io.millrace.protocol.standby.ClusterRole;
import io.millrace.protocol.v1.Checkpoint;
import io.millrace.protocol.v1.Checkpoint.Topic;
import java.util.ArrayList;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.Set;
import java.util.concurrent.ConcurrentHashMap;
import java.util.regex.Pattern;
import java.util.stream.Collectors;

/**
 * The manager of a standby's topics. It creates, configures and deletes them, and provides the standby's
 * {@link RecordCopier.Rules}. Only the methods of that interface are thread-safe.
 */
final class StandbyTopics implements RecordCopier.Rules {
    /** The settings that describe the primary's brokers, or where it has restored a topic from. */
    private static final Pattern NOT_COPIED =
            Pattern.compile("(topic\\.)?(unclean|leader|follower|remote\\.restore)\\..*");

    /** A seal that lets compaction advance adds an entry to the partition's log, so such seals are rate-limited. */
    private static final long SEAL_INTERVAL_MILLIS = 10_000;

    /**
     * The lowest {@code delete.retention.ms} that the check for missed tombstones assumes. The copier learns only at
     * checkpoints that a copy is up to date. With a lower value, it would report missed tombstones even for a copy
     * without lag.
     */
    private static final long TOMBSTONE_MILLIS_MIN = 15_000;

    private static final long TOMBSTONE_MILLIS_DEFAULT = 86_400_000;

    private final MillraceClient client;
    private final ClusterRole role;
    private final CopierStore store;
    private final TopicCopier copies;
    private final boolean followsCheckpoints;
    private final MissedRecords missed;
    private final CopyListener listener;
    private final Map<String, String> uuids = new ConcurrentHashMap<>();
    /** For each partition that this session has opened, the offset at which its latest seal stops compaction. */
    private final Map<TopicPartition, Long> sealedOffsets = new ConcurrentHashMap<>();

    /** For each compacted partition, a wall-clock time at which its copy was complete or empty. */
    private final Map<TopicPartition, Long> syncedMillis = new ConcurrentHashMap<>();

    /**
     * The ids and partition counts of the standby's topics at the latest {@link #prepare} without problems. While they
     * are unchanged, {@link #copies} need not be reloaded.
     */
    private Map<String, List<?>> loadedTopics = Map.of();

    private long nextSealMillis = Long.MIN_VALUE;

    StandbyTopics(
            MillraceClient client,
            ClusterRole role,
            CopierStore store,
            int replicationFactor,
            boolean followsCheckpoints,
            MissedRecords missed,
            CopyListener listener) {
        this.client = client;
        this.role = role;
        this.store = store;
        this.copies = new TopicCopier(client, store, Lineage.originOf(role), replicationFactor, listener.warningOnce());
        this.followsCheckpoints = followsCheckpoints;
        this.missed = missed;
        this.listener = listener;
        copies.reload();
    }

    /**
     * Copies the defaults and the topics of a checkpoint, and returns the topics whose records can be copied. A topic
     * that was created again is left out until its predecessor is deleted.
     *
     * @param standbyState the current state of the standby
     */
    List<Topic> prepare(Checkpoint checkpoint, Checkpoint standbyState, List<String> problems) {
        Map<String, Topic> existing = Checkpoints.topicsOf(standbyState);
        Map<String, List<?>> identities =
                Map.copyOf(Maps.transformValues(existing, it -> List.of(it.getId(), it.getPartitionsCount())));
        if (!identities.equals(loadedTopics)) {
            copies.reload();
        }
        loadedTopics = Map.of();

        // The copier cannot change the standby's configuration files. If a default differs between the files of the two
        // clusters, the primary's value therefore becomes a dynamic default of the standby.
        Map<String, String> defaults = new HashMap<>(checkpoint.getConfiguredDefaultsMap());
        defaults.entrySet().removeAll(standbyState.getConfiguredDefaultsMap().entrySet());
        defaults.putAll(copied(checkpoint.getDefaultsMap()));
        copies.copyDefaults(defaults, copied(standbyState.getDefaultsMap()));

        Map<String, String> sourceIds = copies.sourceIds();
        List<Topic> ready = new ArrayList<>();
        for (Topic topic : checkpoint.getTopicsList()) {
            String name = topic.getName();
            if (sourceIds.getOrDefault(name, topic.getId()).equals(topic.getId())) {
                Tasks.unlessRefused("topic '" + name + "'", problems, () -> {
                    Map<String, String> initial =
                            Maps.filterKeys(topic.getSettingsMap(), KafkaCluster.RETENTION_SETTINGS::contains);
                    copies.prepare(topic, initial);
                    Topic current = existing.get(name);
                    copies.copySettings(
                            name,
                            copied(topic.getSettingsMap()),
                            current == null ? initial : copied(current.getSettingsMap()));
                    copies.copyOwner(name, topic.getOwner(), current == null ? "" : current.getOwner());
                    uuids.put(name, copies.uuidOf(name));
                    ready.add(topic);
                });
            }
        }
        loadedTopics = problems.isEmpty() ? identities : Map.of();
        return ready;
    }

    private static Map<String, String> copied(Map<String, String> settings) {
        return Map.copyOf(
                Maps.filterKeys(settings, name -> !NOT_COPIED.matcher(name).matches()));
    }

    /** Returns, for the name of each copied topic, the id of the primary's topic of which it is a copy. */
    Map<String, String> sourceIds() {
        return copies.sourceIds();
    }

    long idOf(String topic) {
        return copies.idOf(topic);
    }

    void delete(String topic) {
        String doubt = Lineage.DOUBT + copies.uuidOf(topic);
        copies.delete(topic);
        store.put(List.of(doubt), "");
        uuids.remove(topic);
        listener.onResult("deleted the copy of topic " + topic);
    }

    /** Lets compaction advance to a checkpoint that is stored. */
    void allowCompaction(Checkpoint stored) {
        if (followsCheckpoints && Tasks.nowMillis() >= nextSealMillis) {
            nextSealMillis = Tasks.nowMillis() + SEAL_INTERVAL_MILLIS;
            List<Partition> moved = compactedIn(stored.getTopicsList()).stream()
                    .filter(it -> sealedOffsets.getOrDefault(it.name(), 0L)
                            != it.log().getLastStable())
                    .toList();
            new StandbyClient(client)
                    .seal(
                            role.version(),
                            Lists.transform(
                                    moved,
                                    it -> StandbyMessages.checkpointSeal(
                                            it.name(), it.log().getLastStable())));
            moved.forEach(it -> sealedOffsets.put(it.name(), it.log().getLastStable()));
        }
    }

    /**
     * Notes when each compacted copy was last up to date. The oldest of these times is stored. A copier that starts after
     * a long interruption needs it to find out whether tombstones have expired in the meantime.
     */
    void updateSyncedTimes(List<Topic> topics, long takenWallMillis, RecordCopier records) {
        long oldest = takenWallMillis;
        long precision = TOMBSTONE_MILLIS_DEFAULT / 20;
        for (Partition partition : compactedIn(topics)) {
            if (partition.log().getEnd() >= 0
                    && records.positionOf(partition) >= partition.log().getLastStable()) {
                syncedMillis.put(partition.name(), takenWallMillis);
            }
            oldest = Math.min(oldest, syncedMillisOf(partition));
            precision = Math.min(precision, tombstoneMillis(partition) / 20);
        }
        if (store.get(Lineage.SYNCED).isEmpty()
                || Math.abs(oldest - Long.parseLong(store.get(Lineage.SYNCED))) > precision) {
            store.put(List.of(Lineage.SYNCED), Long.toString(oldest));
        }
        // Forget the topics that are no longer copied, so that open() seals a new topic with the same name.
        Set<String> names = topics.stream().map(Topic::getName).collect(Collectors.toSet());
        List.of(syncedMillis, sealedOffsets)
                .forEach(it -> it.keySet().removeIf(partition -> !names.contains(partition.topic())));
    }

    private static List<Partition> compactedIn(List<Topic> topics) {
        return Checkpoints.partitionsOf(
                topics.stream().filter(Checkpoints::isCompacted).toList());
    }

    private long syncedMillisOf(Partition partition) {
        String stored = store.get(Lineage.SYNCED);
        return syncedMillis.getOrDefault(
                partition.name(), stored.isEmpty() ? System.currentTimeMillis() : Long.parseLong(stored));
    }

    private static long tombstoneMillis(Partition partition) {
        return Math.max(
                TOMBSTONE_MILLIS_MIN,
                Long.parseLong(
                        Checkpoints.setting(partition.topic(), "delete.retention.ms", "" + TOMBSTONE_MILLIS_DEFAULT)));
    }

    /** Returns why copies may differ from their sources. */
    List<String> doubts() {
        return uuids.values().stream()
                .map(uuid -> store.get(Lineage.DOUBT + uuid))
                .filter(it -> !it.isEmpty())
                .toList();
    }

    /**
     * Returns the offsets of the copy. If the primary is a Millrace, the first call for a partition also seals it with
     * the checkpoint offset 0. That stops its compaction and retention, which could otherwise remove records that a
     * failover needs. {@link #allowCompaction} later raises that offset.
     */
    @Override
    public LogBounds open(Partition partition) {
        TopicPartition name = partition.name();
        LogBounds bounds = followsCheckpoints && !sealedOffsets.containsKey(name)
                ? Objects.requireNonNull(new StandbyClient(client)
                        .seal(role.version(), List.of(StandbyMessages.checkpointSeal(name, 0)))
                        .get(name))
                : LogBounds.read(client, name);
        sealedOffsets.putIfAbsent(name, 0L);
        if (bounds.highWatermark() == 0 && Checkpoints.isCompacted(partition.topic())) {
            syncedMillis.put(name, System.currentTimeMillis());
        }
        return bounds;
    }

    /**
     * Only checkpoints move the start of a copy. Otherwise a failover could leave a group's offset below that start,
     * and {@code auto.offset.reset} could make the group skip records.
     */
    @Override
    public boolean trimsEmptyCopies() {
        return false;
    }

    @Override
    public void onDeleted(Partition partition, long from, long until) {
        missed.add(partition, from, until);
        if (from > 0) {
            listener.onWarning("the primary has deleted offsets " + from + " to " + (until - 1) + " of "
                    + partition.name() + " before they were copied");
        }
    }

    @Override
    public void onCompacted(Partition partition, long from, long until) {
        missed.add(partition, from, until);
        if (System.currentTimeMillis() - syncedMillisOf(partition) > tombstoneMillis(partition)) {
            addDoubt(partition, "may have deleted keys, because it lagged for longer than delete.retention.ms");
        }
    }

    @Override
    public List<RecordBatch> savedBatches(Partition partition, long from, long until) {
        return missed.savedBatches(partition, from, until);
    }

    @Override
    public String onDifference(Partition partition) {
        return addDoubt(partition, "has records that the primary has lost");
    }

    /** Stores that a copy may differ from its source. A failback assumes that such topics have nothing in common. */
    private String addDoubt(Partition partition, String reason) {
        String topic = partition.topic().getName();
        String doubt =
                "the copy of topic '" + topic + "' " + reason + "; run 'millrace standby start --recopy " + topic + "'";
        store.put(List.of(Lineage.DOUBT + uuids.get(topic)), doubt);
        return doubt;
    }
}
