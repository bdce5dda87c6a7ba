package io.millrace.copy.kafka;

import com.google.common.collect.Sets;
import io.millrace.copy.Tasks;
import io.millrace.copy.checkpoint.Checkpoints;
import io.millrace.copy.kafka.CodecDeserializer.Decoded;
import io.millrace.copy.log.RecordSource;
import io.millrace.copy.log.RecordSource.Chunk;
import io.millrace.copy.log.RecordSource.MissingOffsetException;
import io.millrace.protocol.Bytes;
import io.millrace.protocol.record.Compression;
import io.millrace.protocol.record.Header;
import io.millrace.protocol.record.RecordBatch;
import io.millrace.protocol.record.RecordBatchBuilder;
import io.millrace.protocol.record.RecordLimits;
import io.millrace.protocol.record.StoredRecord;
import java.time.Duration;
import java.util.ArrayList;
import java.util.HashMap;
import java.util.LinkedHashSet;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.Optional;
import java.util.Properties;
import java.util.Set;
import java.util.concurrent.BlockingQueue;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.ConcurrentHashMap;
import java.util.concurrent.LinkedBlockingQueue;
import java.util.concurrent.TimeUnit;
import java.util.function.BiPredicate;
import java.util.function.Predicate;
import java.util.stream.Stream;
import org.apache.kafka.clients.admin.OffsetSpec;
import org.apache.kafka.clients.consumer.ConsumerRecord;
import org.apache.kafka.clients.consumer.ConsumerRecords;
import org.apache.kafka.clients.consumer.KafkaConsumer;
import org.apache.kafka.clients.consumer.LogTruncationException;
import org.apache.kafka.clients.consumer.OffsetOutOfRangeException;
import org.apache.kafka.common.IsolationLevel;
import org.apache.kafka.common.TopicPartition;
import org.apache.kafka.common.errors.TopicAuthorizationException;
import org.jspecify.annotations.Nullable;

/**
 * The records of a Kafka. Its consumer is not thread-safe, so one thread serves all reads. A partition is paused unless
 * a read waits for it, and keeps what the consumer has fetched ahead.
 */
final class KafkaReader implements RecordSource, AutoCloseable {
    private static final long WAIT_MILLIS = 500;

    /** Kafka's consumer limits only the number of decompressed records, so several small polls make one chunk. */
    private static final int POLL_RECORDS = 64;
    /** How many paused partitions may keep the rest of a fetch, which is up to 1 MiB each. */
    private static final int BUFFERED_PARTITIONS_MAX = 128;

    /** A read in progress. */
    private static final class Read {
        /** Completes with false if the consumer reports that the offset is out of range. */
        final CompletableFuture<Boolean> done = new CompletableFuture<>();

        final List<StoredRecord> records = new ArrayList<>();
        final List<Compression> codecs = new ArrayList<>();
        final long deadlineMillis = Tasks.nowMillis() + WAIT_MILLIS;
        long nextOffset;
        long bytesLeft;
    }

    private final KafkaCluster cluster;
    private final Optional<SchemaCopier> schemas;
    private final BlockingQueue<Runnable> requests = new LinkedBlockingQueue<>();
    private final Set<TopicPartition> truncated = ConcurrentHashMap.newKeySet();
    private volatile boolean isClosed;

    // Confined to the thread of the consumer.
    private final CodecDeserializer deserializer = new CodecDeserializer();
    private final KafkaConsumer<Decoded, Decoded> consumer;
    private final Map<TopicPartition, Read> reads = new HashMap<>();
    private final Map<TopicPartition, Long> positions = new HashMap<>();
    /** The paused partitions whose last read was full, oldest first. */
    private final Set<TopicPartition> buffered = new LinkedHashSet<>();

    KafkaReader(Properties properties, KafkaCluster cluster, Optional<SchemaCopier> schemas) {
        this.cluster = cluster;
        this.schemas = schemas;
        properties.keySet().removeIf(name -> name.toString().startsWith("group."));
        Map.of("fetch.max.bytes", 8 << 20, "fetch.max.wait.ms", 100).forEach(properties::putIfAbsent);
        properties.putAll(Map.of(
                "max.poll.records",
                POLL_RECORDS,
                "isolation.level",
                "read_committed",
                "auto.offset.reset",
                "none",
                "enable.auto.commit",
                false,
                "allow.auto.create.topics",
                false));
        this.consumer = deserializer.newConsumer(properties);
        Tasks.newPool(1).execute(this::serve);
    }

    @Override
    public Chunk read(Checkpoints.Partition source, long offset, int bytesMax) {
        TopicPartition partition = new TopicPartition(source.topic().getName(), source.number());
        Read read = new Read();
        read.nextOffset = offset;
        read.bytesLeft = bytesMax;
        requests.add(() -> start(partition, read));
        if (!Tasks.await(read.done)) {
            long start = cluster.offsets(Set.of(partition), OffsetSpec.earliest(), IsolationLevel.READ_UNCOMMITTED)
                    .applyAsLong(partition);
            long end = cluster.offsets(Set.of(partition), OffsetSpec.latest(), IsolationLevel.READ_UNCOMMITTED)
                    .applyAsLong(partition);
            if (offset < start || offset > end) {
                throw new MissingOffsetException(source.name(), offset, start);
            }
        }
        if (truncated.remove(partition) && offset > 0) {
            throw new MissingOffsetException(source.name(), offset, 0);
        }
        // End the chunk before the first record whose schema is not copied yet. A route or a filter in the target would
        // skip that record for good.
        int count = (int) read.records.stream()
                .takeWhile(record -> schemas.filter(it -> it.lacksSchemaOf(source.name(), record))
                        .isEmpty())
                .count();
        long next = count < read.records.size() ? read.records.get(count).offset() : read.nextOffset;
        if (next == offset && !read.records.isEmpty()) {
            Tasks.sleep(WAIT_MILLIS);
        }
        List<StoredRecord> records = read.records.subList(0, count);
        return new Chunk(
                records,
                next,
                Checkpoints.isCompacted(source.topic()) && next - offset > count,
                (importer, saved) -> importer.append(offset, records, read.codecs.subList(0, count), next));
    }

    /** Unassigns the consumer from all topics except these, and those with a read in progress. */
    void retain(Set<String> topics) {
        requests.add(() -> {
            if (positions.keySet().removeIf(it -> !topics.contains(it.topic()) && !reads.containsKey(it))) {
                consumer.assign(positions.keySet());
            }
        });
    }

    private void serve() {
        try (consumer) {
            while (!isClosed) {
                try {
                    for (Runnable next = requests.poll(reads.isEmpty() ? WAIT_MILLIS : 0, TimeUnit.MILLISECONDS);
                            next != null;
                            next = requests.poll()) {
                        next.run();
                    }
                    if (!reads.isEmpty()) {
                        poll();
                    }
                } catch (LogTruncationException e) {
                    truncated.addAll(e.partitions());
                    e.offsetOutOfRangePartitions().forEach(consumer::seek);
                } catch (OffsetOutOfRangeException e) {
                    finish((partition, read) -> e.partitions().contains(partition) && read.done.complete(false));
                } catch (TopicAuthorizationException e) {
                    finish((partition, read) ->
                            e.unauthorizedTopics().contains(partition.topic()) && read.done.completeExceptionally(e));
                } catch (RuntimeException | InterruptedException | OutOfMemoryError e) {
                    fail(e);
                }
            }
        }
    }

    /**
     * Fails the reads of the partitions that the exception's message names, or all reads if it names none. Kafka's
     * consumer reports the partition of a corrupt batch only in that text.
     */
    private void fail(Throwable failure) {
        List<String> words = List.of(String.valueOf(failure.getMessage()).split("[.,]? |\\.$", -1));
        Set<TopicPartition> named = Set.copyOf(Sets.filter(reads.keySet(), it -> words.contains(it.toString())));
        Predicate<TopicPartition> hasFailed = it -> named.isEmpty() || named.contains(it);
        finish((partition, read) -> hasFailed.test(partition) && read.done.completeExceptionally(failure));
        positions.keySet().removeIf(hasFailed);
        consumer.assign(positions.keySet());
    }

    private void start(TopicPartition partition, Read read) {
        Optional.ofNullable(reads.put(partition, read)).ifPresent(replaced -> replaced.done.complete(true));
        buffered.remove(partition);
        Long position = positions.put(partition, read.nextOffset);
        if (position == null) {
            consumer.assign(positions.keySet());
        }
        if (position == null || position != read.nextOffset) {
            consumer.seek(partition, read.nextOffset);
        }
        consumer.resume(Set.of(partition));
    }

    private void poll() {
        ConsumerRecords<Decoded, Decoded> polled;
        try {
            polled = consumer.poll(Duration.ofMillis(10));
        } finally {
            // If the address now leads to another cluster, report that instead of the offset error that it causes.
            deserializer.checkCluster();
        }
        polled.nextOffsets().forEach((partition, next) -> {
            positions.put(partition, next.offset());
            Read read = Objects.requireNonNull(reads.get(partition));
            read.nextOffset = Math.max(read.nextOffset, next.offset());
            for (var original : polled.records(partition)) {
                StoredRecord record = convert(original);
                read.records.add(record);
                read.codecs.add(codecOf(original.value() == null ? original.key() : original.value(), read.codecs));
                read.bytesLeft -= RecordBatchBuilder.sizeOfBatchOf(record.key(), record.value(), record.headers())
                        + (1L + record.headers().size()) * RecordLimits.OBJECT_BYTES;
            }
        });
        long nowMillis = Tasks.nowMillis();
        boolean isDrained = polled.count() < POLL_RECORDS;
        finish((partition, read) -> (read.bytesLeft <= 0
                        || nowMillis >= read.deadlineMillis
                        || (isDrained
                                && (!read.records.isEmpty()
                                        || polled.nextOffsets().containsKey(partition))))
                && read.done.complete(true));
    }

    /** Removes the reads that the argument completes, and pauses their partitions. */
    private void finish(BiPredicate<TopicPartition, Read> complete) {
        List<TopicPartition> finished = reads.entrySet().stream()
                .filter(it -> complete.test(it.getKey(), it.getValue()))
                .map(Map.Entry::getKey)
                .toList();
        for (TopicPartition partition : finished) {
            if (Objects.requireNonNull(reads.remove(partition)).bytesLeft <= 0) {
                buffered.add(partition);
            }
        }
        consumer.pause(finished);
        while (buffered.size() > BUFFERED_PARTITIONS_MAX) {
            TopicPartition oldest = buffered.iterator().next();
            buffered.remove(oldest);
            positions.remove(oldest);
            consumer.assign(positions.keySet());
        }
    }

    /**
     * Returns the codec of a record. Kafka calls no deserializer for a record that has neither a key nor a value, so
     * such a record gets the codec of the previous one.
     */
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

    @Override
    public void close() {
        isClosed = true;
    }
}
