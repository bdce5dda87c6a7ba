package io.millrace.copy.kafka;

import static io.millrace.copy.CopyException.refuseIf;

import com.google.common.collect.Maps;
import com.google.common.collect.Sets;
import io.millrace.client.MillraceClient;
import io.millrace.copy.CopyException;
import io.millrace.copy.CopyListener;
import io.millrace.copy.SourceOptions;
import io.millrace.copy.Tasks;
import io.millrace.copy.checkpoint.Checkpoints;
import io.millrace.copy.log.CopierStore;
import io.millrace.copy.log.RecordSource;
import io.millrace.protocol.TopicName;
import io.millrace.protocol.security.Acl;
import io.millrace.protocol.v1.Checkpoint;
import io.millrace.protocol.v1.Checkpoint.Log;
import io.millrace.protocol.v1.Checkpoint.Topic;
import java.time.Duration;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.Optional;
import java.util.Properties;
import java.util.Set;
import java.util.TreeMap;
import java.util.TreeSet;
import java.util.function.Consumer;
import java.util.function.Function;
import java.util.function.ToLongFunction;
import org.apache.kafka.clients.admin.Admin;
import org.apache.kafka.clients.admin.ConfigEntry;
import org.apache.kafka.clients.admin.FeatureMetadata;
import org.apache.kafka.clients.admin.ListOffsetsOptions;
import org.apache.kafka.clients.admin.OffsetSpec;
import org.apache.kafka.common.IsolationLevel;
import org.apache.kafka.common.KafkaException;
import org.apache.kafka.common.TopicPartition;
import org.apache.kafka.common.Uuid;
import org.apache.kafka.common.acl.AclBindingFilter;
import org.apache.kafka.common.config.ConfigResource;
import org.apache.kafka.common.errors.AuthorizationException;
import org.apache.kafka.common.errors.SecurityDisabledException;
import org.apache.kafka.common.errors.UnknownTopicOrPartitionException;

/**
 * Read-only access to a source through Kafka's own client. Kafka cannot pause its commits, so its checkpoints are not
 * atomic. Not thread-safe, except for {@link #records}.
 */
public final class KafkaCluster implements AutoCloseable {
    /**
     * The settings that are copied even if they have Kafka's default, because Millrace's default could delete records
     * that Kafka keeps.
     */
    public static final Set<String> RETENTION_SETTINGS = Set.of("cleanup.policy", "retention.ms", "retention.bytes");

    private final SourceOptions options;
    private final MillraceClient target;
    private final Function<Uuid, String> idFormat;
    private final CopyListener listener;
    private final Consumer<String> warn;
    private final Admin admin;
    private final KafkaReader reader;
    private final Optional<SchemaCopier> schemas;
    private Map<String, Topic> previousTopics = Map.of();
    private boolean hasGroupSettings = true;

    /** @param idFormat converts the id of a topic to its form in the copier store */
    public KafkaCluster(
            SourceOptions options, MillraceClient target, Function<Uuid, String> idFormat, CopyListener listener) {
        this.options = options;
        this.target = target;
        this.idFormat = idFormat;
        this.listener = listener;
        this.warn = listener.warningOnce();
        this.schemas = Optional.ofNullable(options.registry()).map(url -> new SchemaCopier(url, target, options));
        this.admin = Admin.create(properties(options));
        this.reader = new KafkaReader(properties(options), this, schemas);
    }

    private static Properties properties(SourceOptions options) {
        int millis = (int) Math.min(options.timeout().toMillis(), Integer.MAX_VALUE);
        Properties properties = options.clientProperties();
        Map.of(
                        "client.id",
                        "millrace-mirror",
                        "default.api.timeout.ms",
                        millis,
                        "request.timeout.ms",
                        millis,
                        "enable.metrics.push",
                        false)
                .forEach(properties::putIfAbsent);
        return properties;
    }

    public static String clusterIdOf(SourceOptions options) {
        try (Admin admin = Admin.create(properties(options))) {
            return Tasks.await(admin.describeCluster().clusterId());
        }
    }

    public RecordSource records() {
        return reader;
    }

    /**
     * Distinguishes Kafka from Millrace. Millrace supports {@code transaction.version} only from level 2.
     * Kafka lacks that feature, or starts at 0.
     */
    public static boolean isKafka(FeatureMetadata features) {
        var levels = features.supportedFeatures().get("transaction.version");
        return levels == null || levels.minVersion() < 2;
    }

    /**
     * Takes a checkpoint. It reads the groups before the ends of the logs, so that the logs include the output of all
     * work that the groups have committed.
     */
    public Checkpoint takeCheckpoint() {
        long startedMillis = Tasks.nowMillis();
        KafkaGroups groups = new KafkaGroups(admin, options.groups().asMatchPredicate(), warn);
        Checkpoint.Builder checkpoint = Checkpoint.newBuilder();
        try {
            groups.read();
            hasGroupSettings = hasGroupSettings && groups.readSettings();
        } catch (KafkaException e) {
            checkpoint.addUnavailable("cannot list the groups: " + e.getMessage());
        }
        addTopics(checkpoint);
        Map<String, Topic> topics = Checkpoints.topicsOf(checkpoint.build());
        topics.forEach((name, topic) -> {
            if (!previousTopics.getOrDefault(name, topic).getId().equals(topic.getId())) {
                checkpoint.addUnavailable(
                        "topic " + name + " was recreated, so the positions may be those in its predecessor");
            }
        });
        previousTopics = topics;
        reader.retain(topics.keySet());
        // Read the cluster id last. If an empty cluster has taken the source's address during this call, the caller
        // then sees another id, and does not conclude that all topics were deleted.
        return checkpoint
                .addAllItems(groups.items(topics))
                .setClusterId(Tasks.await(admin.describeCluster().clusterId()))
                .setDurationMillis(Tasks.nowMillis() - startedMillis)
                .build();
    }

    private void addTopics(Checkpoint.Builder checkpoint) {
        Set<String> names = new TreeSet<>(Tasks.await(admin.listTopics().names()));
        names.removeIf(options.topics().asMatchPredicate().negate().or(CopierStore.TOPIC::equals));
        names.stream()
                .filter(TopicName::isInternal)
                .forEach(name -> warn.accept(
                        "topic '" + name + "' is not copied, because its name is reserved for an internal topic"));
        names.removeIf(TopicName::isInternal);
        var configs = admin.describeConfigs(
                        names.stream().map(KafkaCluster::resource).toList())
                .values();
        Map<TopicPartition, Log.Builder> online = new HashMap<>();
        new TreeMap<>(Tasks.await(admin.describeTopics(names).allTopicNames())).forEach((name, described) -> {
            Topic.Builder topic =
                    checkpoint.addTopicsBuilder().setName(name).setId(idFormat.apply(described.topicId()));
            Tasks.await(Objects.requireNonNull(configs.get(resource(name))))
                    .entries()
                    .forEach(entry -> addSetting(entry, topic, checkpoint));
            for (var partition : described.partitions()) {
                Log.Builder log = topic.addPartitionsBuilder().setEnd(-1);
                if (partition.leader() == null || partition.leader().isEmpty()) {
                    checkpoint.addUnavailable(name + "-" + partition.partition() + " has no leader in the source");
                } else {
                    online.put(new TopicPartition(name, partition.partition()), log);
                }
            }
        });
        var starts = offsets(online.keySet(), OffsetSpec.earliest(), IsolationLevel.READ_UNCOMMITTED);
        var stable = offsets(online.keySet(), OffsetSpec.latest(), IsolationLevel.READ_COMMITTED);
        var ends = offsets(online.keySet(), OffsetSpec.latest(), IsolationLevel.READ_UNCOMMITTED);
        online.forEach((partition, log) -> {
            try {
                log.setStart(starts.applyAsLong(partition))
                        .setLastStable(stable.applyAsLong(partition))
                        .setEnd(ends.applyAsLong(partition));
            } catch (KafkaException e) {
                checkpoint.addUnavailable("cannot read " + partition + ": " + e.getMessage());
            }
        });
    }

    private static void addSetting(ConfigEntry entry, Topic.Builder topic, Checkpoint.Builder checkpoint) {
        String name = entry.name();
        String value = entry.value();
        if (value != null && entry.source() == ConfigEntry.ConfigSource.DYNAMIC_TOPIC_CONFIG) {
            topic.putSettings(name, value);
        } else if (value != null && (!entry.isDefault() || RETENTION_SETTINGS.contains(name))) {
            topic.putInherited(name, value);
            boolean isUnlimited = value.startsWith("-") || value.equals(Long.toString(Long.MAX_VALUE));
            switch (name) {
                case "retention.ms" ->
                    checkpoint.putDefaults("retention-time", isUnlimited ? "unlimited" : value + " ms");
                case "retention.bytes" -> checkpoint.putDefaults("max-storage-size", isUnlimited ? "unlimited" : value);
                case "max.message.bytes" -> checkpoint.putDefaults("max-message-size", value);
                default -> checkpoint.putDefaults("topic." + name, value);
            }
        }
    }

    private static ConfigResource resource(String topic) {
        return new ConfigResource(ConfigResource.Type.TOPIC, topic);
    }

    /** Starts a lookup, and returns a function that waits for the result of one partition. */
    ToLongFunction<TopicPartition> offsets(Set<TopicPartition> partitions, OffsetSpec spec, IsolationLevel isolation) {
        var result = admin.listOffsets(Maps.toMap(partitions, partition -> spec), new ListOffsetsOptions(isolation));
        return partition -> Tasks.await(result.partitionResult(partition)).offset();
    }

    /** Returns whether a topic was deleted. It fails for one that an ACL hides, which a listing would just omit. */
    public boolean isDeleted(String name, String id) {
        try {
            return Tasks.await(admin.describeTopics(List.of(name)).allTopicNames()).values().stream()
                    .noneMatch(topic -> idFormat.apply(topic.topicId()).equals(id));
        } catch (UnknownTopicOrPartitionException e) {
            return true;
        }
    }

    /**
     * Copies the schemas of the checkpoint's records, if there is a registry. Unless {@code isLast} is set, it skips
     * the copy if the previous one is recent or the registry is unreachable.
     */
    public void copySchemas(Checkpoint checkpoint, boolean isLast) {
        schemas.ifPresent(it -> it.copy(Checkpoints.endsOf(checkpoint.getTopicsList()), isLast, warn));
    }

    /** Keeps the target from assigning schema ids that the source may have used. It does nothing without a registry. */
    public void reserveSchemaIds() {
        schemas.ifPresent(it -> target.schemas().reserveIds(it.lastReservedId()));
    }

    /**
     * Copies the ACLs if the options ask for that. It fails if the source does not list them. Treating that as an empty
     * list would delete the rules that were copied earlier.
     */
    public void copyAcls(CopierStore store, String origin, Set<String> topics, boolean isWritable) {
        if (!options.acls()) {
            return;
        }
        Set<String> names = Sets.filter(topics, options.topics().asMatchPredicate()::test);
        try {
            Set<Acl> rules = AclTranslator.translate(
                    Tasks.await(admin.describeAcls(AclBindingFilter.ANY).values()), names, warn);
            new AclCopier(target.security(), store, origin)
                    .copy(isWritable ? rules : AclTranslator.readOnly(rules), names, listener::onResult);
        } catch (SecurityDisabledException e) {
            throw new CopyException("cannot copy ACLs, because the source has no authorizer; omit --acls");
        } catch (AuthorizationException e) {
            throw new CopyException("cannot list the source's ACLs; allow the user of --from-config to DESCRIBE the"
                    + " cluster, or omit --acls");
        }
    }

    /** Kafka cannot be made read-only, so a switch requires that its logs do not grow between two checkpoints. */
    public static void requireIdle(Checkpoint earlier, Checkpoint later) {
        var changed = new TreeMap<>(Checkpoints.endsOf(later.getTopicsList()));
        changed.entrySet().removeAll(Checkpoints.endsOf(earlier.getTopicsList()).entrySet());
        refuseIf(
                !changed.isEmpty(),
                "the source is still receiving writes to " + changed.keySet() + ". Stop its producers, and try again");
    }

    @Override
    public void close() {
        reader.close();
        admin.close(Duration.ZERO);
    }
}
