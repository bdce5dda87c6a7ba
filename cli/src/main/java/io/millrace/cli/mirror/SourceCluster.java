package io.millrace.cli.mirror;

import io.millrace.cli.mirror.CodecDeserializer.Decoded;
import io.millrace.cli.support.CliException;
import io.millrace.client.consumer.OffsetAndMetadata;
import io.millrace.protocol.Bytes;
import io.millrace.protocol.record.Compression;
import io.millrace.protocol.record.Header;
import io.millrace.protocol.record.RecordBatch;
import io.millrace.protocol.record.RecordBatchBuilder;
import io.millrace.protocol.record.RecordLimits;
import io.millrace.protocol.record.StoredRecord;
import java.io.IOException;
import java.io.InputStream;
import java.nio.file.Files;
import java.time.Duration;
import java.util.ArrayList;
import java.util.Collection;
import java.util.HashMap;
import java.util.HashSet;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.Properties;
import java.util.Set;
import java.util.concurrent.CompletionException;
import java.util.function.Consumer;
import java.util.function.Predicate;
import java.util.stream.Collectors;
import java.util.stream.IntStream;
import java.util.stream.Stream;
import org.apache.kafka.clients.admin.Admin;
import org.apache.kafka.clients.admin.Config;
import org.apache.kafka.clients.admin.ConfigEntry;
import org.apache.kafka.clients.admin.GroupListing;
import org.apache.kafka.clients.admin.ListOffsetsOptions;
import org.apache.kafka.clients.admin.OffsetSpec;
import org.apache.kafka.clients.consumer.ConsumerRecord;
import org.apache.kafka.clients.consumer.ConsumerRecords;
import org.apache.kafka.clients.consumer.KafkaConsumer;
import org.apache.kafka.common.IsolationLevel;
import org.apache.kafka.common.KafkaFuture;
import org.apache.kafka.common.TopicPartition;
import org.apache.kafka.common.Uuid;
import org.apache.kafka.common.acl.AclBinding;
import org.apache.kafka.common.acl.AclBindingFilter;
import org.apache.kafka.common.config.ConfigResource;
import org.apache.kafka.common.errors.AuthorizationException;
import org.apache.kafka.common.errors.SecurityDisabledException;
import org.apache.kafka.common.errors.TimeoutException;
import org.apache.kafka.common.errors.UnknownTopicOrPartitionException;
import org.jspecify.annotations.Nullable;

/**
 * Read-only access to the source through Kafka's own client. It reads only committed records. One thread may read
 * records, and any thread may call the other methods.
 */
final class SourceCluster implements AutoCloseable {
    private static final Duration POLL_TIMEOUT = Duration.ofMillis(200);

    /** Kafka's consumer limits only the number of decompressed records, so several small polls make one chunk. */
    private static final int POLL_RECORDS = 64;

    private static final int POLL_HEAP_BYTES = 16 << 20;

    /** These are copied even if they have Kafka's default, because Millrace's default may delete other records. */
    static final Set<String> RETENTION_SETTINGS = Set.of("cleanup.policy", "retention.ms", "retention.bytes");

    /**
     * A topic. Its id changes when it is created again, except in Kafka before 2.8.
     *
     * @param offline the partitions without a leader
     */
    record Topic(String name, String id, int partitions, Map<String, String> settings, Set<Integer> offline) {
        boolean isCompacted() {
            return settings.getOrDefault("cleanup.policy", "").contains("compact");
        }

        Stream<TopicPartition> allPartitions() {
            return IntStream.range(0, partitions).mapToObj(number -> new TopicPartition(name, number));
        }
    }

    /** The records between the previous position of a partition and its new one. */
    record Chunk(List<StoredRecord> records, List<Compression> codecs, long nextOffset) {}

    private final CodecDeserializer deserializer = new CodecDeserializer();
    private final Admin admin;
    private final KafkaConsumer<Decoded, Decoded> consumer;
    private final Duration timeout;
    private final boolean shortTopicIds;
    private final Set<TopicPartition> transactional = new HashSet<>();

    SourceCluster(MirrorOptions options, Duration timeout) {
        this.timeout = timeout;
        this.shortTopicIds = options.shortTopicIds;
        Properties properties = new Properties();
        int millis = (int) Math.min(timeout.toMillis(), Integer.MAX_VALUE);
        properties.putAll(Map.of(
                "client.id",
                "millrace-mirror",
                "default.api.timeout.ms",
                millis,
                "request.timeout.ms",
                millis,
                "max.poll.records",
                POLL_RECORDS,
                "fetch.max.bytes",
                8 << 20,
                "fetch.max.wait.ms",
                100,
                "enable.metrics.push",
                false));
        if (options.config != null) {
            try (InputStream in = Files.newInputStream(options.config)) {
                properties.load(in);
            } catch (IOException e) {
                throw new CliException("cannot read --from-config " + options.config + ": " + e);
            }
        }
        properties.keySet().removeIf(name -> name.toString().startsWith("group."));
        properties.putAll(Map.of(
                "bootstrap.servers",
                options.from,
                "isolation.level",
                "read_committed",
                "auto.offset.reset",
                "none",
                "enable.auto.commit",
                false,
                "allow.auto.create.topics",
                false));
        this.consumer = deserializer.newConsumer(properties);
        this.admin = Admin.create(properties);
    }

    String clusterId() {
        return await(admin.describeCluster().clusterId());
    }

    /** Returns all ACLs. A refusal is an error, because an empty result would remove the copied rules. */
    Collection<AclBinding> acls() {
        try {
            return await(admin.describeAcls(AclBindingFilter.ANY).values());
        } catch (CompletionException e) {
            if (e.getCause() instanceof SecurityDisabledException) {
                throw new CliException("cannot copy ACLs, because the source has no authorizer; omit --acls");
            } else if (e.getCause() instanceof AuthorizationException) {
                throw new CliException("cannot list the source's ACLs; allow the user of --from-config to DESCRIBE"
                        + " the cluster, or omit --acls");
            }
            throw e;
        }
    }

    List<Topic> topics(Predicate<String> selected) {
        List<String> names =
                await(admin.listTopics().names()).stream().filter(selected).toList();
        var configs = await(admin.describeConfigs(
                        names.stream().map(SourceCluster::resource).toList())
                .all());
        return await(admin.describeTopics(names).allTopicNames()).values().stream()
                .map(topic -> new Topic(
                        topic.name(),
                        format(topic.topicId()),
                        topic.partitions().size(),
                        settingsOf(Objects.requireNonNull(configs.get(resource(topic.name())))),
                        topic.partitions().stream()
                                .filter(it -> it.leader() == null || it.leader().isEmpty())
                                .map(it -> it.partition())
                                .collect(Collectors.toSet())))
                .toList();
    }

    /** Returns whether a topic was deleted. It fails for one that an ACL hides, which a listing would just omit. */
    boolean isDeleted(String name, String id) {
        try {
            return await(admin.describeTopics(List.of(name)).allTopicNames()).values().stream()
                    .noneMatch(topic -> format(topic.topicId()).equals(id));
        } catch (CompletionException e) {
            if (e.getCause() instanceof UnknownTopicOrPartitionException) {
                return true;
            }
            throw e;
        }
    }

    private String format(Uuid topicId) {
        return shortTopicIds ? Long.toString(topicId.getLeastSignificantBits()) : topicId.toString();
    }

    private static ConfigResource resource(String topic) {
        return new ConfigResource(ConfigResource.Type.TOPIC, topic);
    }

    private static Map<String, String> settingsOf(Config config) {
        return config.entries().stream()
                .filter(entry ->
                        entry.value() != null && (!entry.isDefault() || RETENTION_SETTINGS.contains(entry.name())))
                .collect(Collectors.toMap(ConfigEntry::name, ConfigEntry::value));
    }

    Map<TopicPartition, Long> startOffsets(Set<TopicPartition> partitions) {
        return offsets(partitions, OffsetSpec.earliest(), IsolationLevel.READ_UNCOMMITTED);
    }

    Map<TopicPartition, Long> highWatermarks(Set<TopicPartition> partitions) {
        return offsets(partitions, OffsetSpec.latest(), IsolationLevel.READ_UNCOMMITTED);
    }

    Map<TopicPartition, Long> lastStableOffsets(Set<TopicPartition> partitions) {
        return offsets(partitions, OffsetSpec.latest(), IsolationLevel.READ_COMMITTED);
    }

    private Map<TopicPartition, Long> offsets(
            Set<TopicPartition> partitions, OffsetSpec spec, IsolationLevel isolation) {
        var request = partitions.stream().collect(Collectors.toMap(partition -> partition, partition -> spec));
        return await(admin.listOffsets(request, new ListOffsetsOptions(isolation))
                        .all())
                .entrySet()
                .stream()
                .collect(Collectors.toMap(
                        Map.Entry::getKey, entry -> entry.getValue().offset()));
    }

    /** Returns the consumer groups. The filter is applied here, because older brokers cannot filter by type. */
    List<String> groups() {
        return await(admin.listGroups().all()).stream()
                .filter(group -> Set.of("", "consumer", "streams").contains(group.protocol()))
                .map(GroupListing::groupId)
                .filter(group -> !group.isEmpty())
                .toList();
    }

    Map<TopicPartition, OffsetAndMetadata> committed(String group) {
        return await(admin.listConsumerGroupOffsets(group).partitionsToOffsetAndMetadata()).entrySet().stream()
                .filter(entry -> entry.getValue() != null)
                .collect(Collectors.toMap(
                        Map.Entry::getKey,
                        entry -> new OffsetAndMetadata(
                                entry.getValue().offset(), entry.getValue().metadata())));
    }

    /** Reads exactly these partitions from now on. */
    void seek(Map<TopicPartition, Long> positions) {
        consumer.assign(positions.keySet());
        resumeAll();
        positions.forEach(consumer::seek);
    }

    /** Stops reading these partitions for as long as they stay assigned. */
    void pause(Set<TopicPartition> partitions) {
        consumer.pause(partitions);
    }

    /** Returns the part of a chunk before a record, and pauses the partition at that record. */
    Chunk pauseAt(TopicPartition partition, Chunk chunk, int index) {
        long offset = chunk.records().get(index).offset();
        consumer.seek(partition, offset);
        pause(Set.of(partition));
        return new Chunk(chunk.records().subList(0, index), chunk.codecs().subList(0, index), offset);
    }

    void resumeAll() {
        consumer.resume(consumer.paused());
    }

    /** Returns a chunk for each partition that has advanced, even if only over markers or removed records. */
    Map<TopicPartition, Chunk> poll() {
        Map<TopicPartition, Chunk> chunks = new HashMap<>();
        boolean hasMore = true;
        for (long heapBytes = 0; hasMore && heapBytes < POLL_HEAP_BYTES; ) {
            var polled = pollOnce(chunks.isEmpty() ? POLL_TIMEOUT : Duration.ZERO);
            hasMore = polled.count() >= POLL_RECORDS;
            for (var next : polled.nextOffsets().entrySet()) {
                Chunk earlier = chunks.get(next.getKey());
                List<StoredRecord> records = earlier == null ? new ArrayList<>() : earlier.records();
                List<Compression> codecs = earlier == null ? new ArrayList<>() : earlier.codecs();
                for (var original : polled.records(next.getKey())) {
                    StoredRecord record = convert(original);
                    records.add(record);
                    Decoded part = original.value() == null ? original.key() : original.value();
                    if (part != null && part.transactional()) {
                        transactional.add(next.getKey());
                    }
                    codecs.add(codecOf(part, codecs));
                    heapBytes += RecordBatchBuilder.sizeOfBatchOf(record.key(), record.value(), record.headers())
                            + (1L + record.headers().size()) * RecordLimits.OBJECT_BYTES;
                }
                chunks.put(
                        next.getKey(),
                        new Chunk(records, codecs, next.getValue().offset()));
            }
        }
        return chunks;
    }

    /** Also replaces an offset error, which would make the caller compare the copies with another cluster. */
    private ConsumerRecords<Decoded, Decoded> pollOnce(Duration wait) {
        try {
            return consumer.poll(wait);
        } finally {
            deserializer.checkCluster();
        }
    }

    /** Returns the partitions in which records of a transaction were read since the last call. */
    Set<TopicPartition> takeTransactional() {
        Set<TopicPartition> taken = new HashSet<>(transactional);
        transactional.clear();
        return taken;
    }

    /**
     * Returns the record at one offset of each partition, or none for a gap. Call {@link #seek} before the next poll.
     */
    Map<TopicPartition, List<StoredRecord>> readAt(Map<TopicPartition, Long> offsets) {
        Map<TopicPartition, List<StoredRecord>> found = new HashMap<>();
        seek(offsets);
        for (long progressNanos = System.nanoTime(); found.size() < offsets.size(); ) {
            Map<TopicPartition, Chunk> chunks = poll();
            // An empty response, as during a remote read, is not a gap.
            chunks.entrySet().removeIf(it -> it.getValue().nextOffset() <= offsets.getOrDefault(it.getKey(), 0L));
            pause(chunks.keySet());
            chunks.forEach((partition, chunk) -> found.putIfAbsent(
                    partition,
                    chunk.records().stream()
                            .filter(record -> record.offset() == offsets.getOrDefault(partition, -1L))
                            .toList()));
            if (!chunks.isEmpty()) {
                progressNanos = System.nanoTime();
            } else if (System.nanoTime() - progressNanos > timeout.toNanos()) {
                throw new TimeoutException("Timed out comparing the last copied records with the source");
            }
        }
        return found;
    }

    /** Visits the records of an offset range. Call {@link #seek} before the next poll. */
    void read(TopicPartition partition, long from, long until, Consumer<StoredRecord> visitor) {
        seek(Map.of(partition, from));
        long progressNanos = System.nanoTime();
        for (long position = from; position < until; ) {
            Chunk chunk = poll().get(partition);
            if (chunk != null) {
                chunk.records().stream()
                        .filter(record -> record.offset() < until)
                        .forEach(visitor);
                position = chunk.nextOffset();
                progressNanos = System.nanoTime();
            } else if (System.nanoTime() - progressNanos > timeout.toNanos()) {
                throw new TimeoutException("Timed out reading " + partition + " at offset " + position);
            }
        }
    }

    /** No deserializer sees a record without a key and a value, so it gets the codec of its predecessor. */
    private static Compression codecOf(@Nullable Decoded part, List<Compression> earlier) {
        if (part != null) {
            return part.codec();
        }
        return earlier.isEmpty() ? Compression.NONE : earlier.get(earlier.size() - 1);
    }

    private static StoredRecord convert(ConsumerRecord<Decoded, Decoded> record) {
        List<Header> headers = Stream.of(record.headers().toArray())
                .map(header -> new Header(header.key(), wrap(header.value())))
                .toList();
        return new StoredRecord(
                record.offset(),
                Math.max(RecordBatch.NO_TIMESTAMP, record.timestamp()),
                record.key() == null ? null : record.key().bytes(),
                record.value() == null ? null : record.value().bytes(),
                headers);
    }

    private static @Nullable Bytes wrap(byte @Nullable [] bytes) {
        return bytes == null ? null : Bytes.wrap(bytes);
    }

    private static <T> T await(KafkaFuture<T> future) {
        return future.toCompletionStage().toCompletableFuture().join();
    }

    @Override
    public void close() {
        try (consumer) {
            admin.close(Duration.ZERO);
        }
    }
}
