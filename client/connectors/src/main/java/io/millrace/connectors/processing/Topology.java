package io.millrace.connectors.processing;

import akka.stream.javadsl.Source;
import io.millrace.client.MillraceClient;
import io.millrace.client.admin.Admin;
import io.millrace.client.admin.NewTopic;
import io.millrace.client.admin.TopicDescription;
import io.millrace.client.common.ErrorCode;
import io.millrace.client.common.MillraceException;
import io.millrace.client.consumer.ConsumerRecord;
import io.millrace.client.consumer.ConsumerSettings;
import io.millrace.client.consumer.GroupSettings;
import io.millrace.client.consumer.RecordDeserializationException;
import io.millrace.client.consumer.TypedRecord;
import io.millrace.client.serialization.Deserializer;
import io.millrace.client.serialization.Serde;
import io.millrace.client.serialization.Serdes;
import io.millrace.connectors.Control;
import io.millrace.connectors.SourceSettings;
import io.millrace.connectors.Transactional;
import java.time.Duration;
import java.util.ArrayList;
import java.util.HashMap;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.function.BiConsumer;

/**
 * A stream processing application. Define its steps from {@link #stream} on one thread, and then run its
 * {@link #source} in any number of processes. Output, state and input offsets are committed together.
 *
 * <p>A record that is malformed, late or has no value is skipped. The topic {@code APP-rejected} then gets a record with
 * {@code TOPIC:PARTITION:OFFSET} as its key and the reason as its value.
 */
public final class Topology {
    static final String TIME_HEADER = "event-time";

    /** In a repartition topic, the number of the partition from which the event came. */
    static final String ORIGIN_HEADER = "event-origin";

    /** A topic with the same number of partitions and replicas as an input topic. */
    private record InternalTopic(String input, String cleanupPolicy) {}

    final String applicationId;
    private final Map<String, Task.Plan> plans = new LinkedHashMap<>();
    private final Map<String, InternalTopic> internalTopics = new LinkedHashMap<>();
    private final long stateBytesMax;
    private boolean sealed;

    /** Creates an empty topology. The id is its consumer group and the prefix of its topics. */
    public Topology(String applicationId) {
        this(applicationId, Runtime.getRuntime().maxMemory() / 2);
    }

    /** Creates an empty topology whose windows may take this many bytes of heap, instead of half of the heap. */
    public Topology(String applicationId, long stateBytesMax) {
        this.applicationId = applicationId;
        this.stateBytesMax = stateBytesMax;
    }

    /**
     * Reads a topic. The event time is the record's timestamp.
     *
     * @throws IllegalArgumentException if the topology already reads the topic
     */
    public <K, V> EventStream<K, V> stream(String topic, Serde<K> keys, Deserializer<V> values) {
        checkModifiable();
        EventStream<K, V> stream = new EventStream<>(this, topic, keys);
        BiConsumer<Task, ConsumerRecord> input = (task, record) -> {
            TypedRecord<K, V> typed;
            try {
                typed = TypedRecord.deserialize(record, keys, values);
            } catch (RecordDeserializationException e) {
                task.reject(String.valueOf(e.getMessage()));
                return;
            }
            V value = typed.value();
            long timeMillis = timeOf(record);
            if (value == null || timeMillis < 0) {
                task.reject("The record has no value or no timestamp");
            } else {
                stream.emit(task, typed.key(), value, timeMillis);
            }
        };
        if (plans.putIfAbsent(topic, new Task.Plan(input, new ArrayList<>())) != null) {
            throw new IllegalArgumentException("The topology already reads '" + topic + "'. Reuse that stream");
        }
        return stream;
    }

    private long timeOf(ConsumerRecord record) {
        if (!internalTopics.containsKey(record.topic())) {
            return record.timestampMillis();
        }
        return record.headers().stream()
                .filter(header -> header.key().equals(TIME_HEADER))
                .mapToLong(header ->
                        Long.parseLong(Objects.requireNonNull(header.value()).toUtf8()))
                .findFirst()
                .orElse(-1);
    }

    /** Returns {@link #source(MillraceClient, Transactional, ConsumerSettings)} with a session timeout of 10 s. */
    public Source<Transactional.Commit, Control> source(MillraceClient client, Transactional transactions) {
        return source(
                client,
                transactions,
                ConsumerSettings.DEFAULT.withGroup(
                        GroupSettings.of(applicationId).withSessionTimeout(Duration.ofSeconds(10))));
    }

    /**
     * Returns a source that creates the internal topics and runs this instance, as described for {@link Transactional}.
     * It fails with {@link IllegalStateException} if the stored state does not match the topology, or exceeds its
     * memory limit. The topology cannot be changed afterwards.
     *
     * @throws IllegalArgumentException if the consumer's group is not the application id, or nothing is read
     */
    public Source<Transactional.Commit, Control> source(
            MillraceClient client, Transactional transactions, ConsumerSettings consumer) {
        GroupSettings group = consumer.group();
        if (group == null || !group.groupId().equals(applicationId) || plans.isEmpty()) {
            throw new IllegalArgumentException(
                    "The topology must read a topic, with the group '" + applicationId + "'");
        }
        sealed = true;
        return transactions.process(
                new SourceSettings<>(client, Serdes.bytes(), Serdes.bytes(), consumer),
                List.copyOf(plans.keySet()),
                () -> new TopologyProcessor(this, client, stateBytesMax));
    }

    /** Returns the input topics that exist. Throws UNKNOWN_TOPIC if there is none. */
    private Map<String, TopicDescription> describeInputs(Admin admin) {
        Map<String, TopicDescription> inputs = new HashMap<>();
        MillraceException missing = null;
        for (String name : plans.keySet()) {
            try {
                if (!internalTopics.containsKey(name)) {
                    inputs.put(name, admin.describeTopic(name));
                }
            } catch (MillraceException e) {
                if (e.errorCode() != ErrorCode.UNKNOWN_TOPIC) {
                    throw e;
                }
                missing = e;
            }
        }
        if (missing != null && inputs.isEmpty()) {
            throw missing;
        }
        return inputs;
    }

    /** Creates the internal topics of the inputs that exist, and returns both by name. */
    Map<String, TopicDescription> createTopics(Admin admin) {
        Map<String, TopicDescription> known = describeInputs(admin);
        admin.createTopicIfAbsent(new NewTopic(
                rejectedTopic(),
                1,
                known.values().stream()
                        .mapToInt(TopicDescription::replicationFactor)
                        .max()
                        .orElseThrow()));
        internalTopics.forEach((name, internal) -> {
            TopicDescription input = known.get(internal.input());
            if (input == null) {
                return;
            }
            int partitions = input.partitions().size();
            // These override the broker's defaults. Deduplication would drop repeated events.
            TopicDescription topic = admin.createTopicIfAbsent(new NewTopic(name, partitions, input.replicationFactor())
                    .withConfigs(Map.of(
                            "cleanup.policy",
                            internal.cleanupPolicy(),
                            "flush.policy",
                            "commit",
                            "deduplication.window.ms",
                            "off",
                            "segment.bytes",
                            Integer.toString(32 << 20))));
            if (topic.partitions().size() != partitions
                    || !topic.configs().getOrDefault("cleanup.policy", "delete").equals(internal.cleanupPolicy())) {
                throw new IllegalStateException("Topic '" + name + "' must have cleanup.policy="
                        + internal.cleanupPolicy() + " and " + partitions + " partitions, like '" + input.name()
                        + "'. If the input has grown, use a new application id");
            }
            known.put(name, topic);
        });
        return known;
    }

    String addInternalTopic(String suffix, String input, String cleanupPolicy) {
        checkModifiable();
        String name = applicationId + "-" + suffix;
        if (internalTopics.putIfAbsent(name, new InternalTopic(input, cleanupPolicy)) != null) {
            throw new IllegalArgumentException(
                    "Two steps would use the topic '" + name + "'. Give them different names");
        }
        return name;
    }

    /** Returns the topics through which events reach a topic, starting with the application's own. */
    List<String> upstreamTopics(String topic) {
        List<String> upstream = new ArrayList<>();
        for (var internal = internalTopics.get(topic);
                internal != null;
                internal = internalTopics.get(internal.input())) {
            upstream.add(0, internal.input());
        }
        return upstream;
    }

    /** Returns whether a {@code groupBy} follows in the steps of a topic. */
    boolean isRepartitioned(String topic) {
        return plans.keySet().stream().anyMatch(other -> upstreamTopics(other).contains(topic));
    }

    String rejectedTopic() {
        return applicationId + "-rejected";
    }

    Task.Plan plan(String topic) {
        return Objects.requireNonNull(plans.get(topic));
    }

    void checkModifiable() {
        if (sealed) {
            throw new IllegalStateException("The topology already has a source. Add all steps before calling source()");
        }
    }
}
