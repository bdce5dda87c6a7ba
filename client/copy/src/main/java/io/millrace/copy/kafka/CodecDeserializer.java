package io.millrace.copy.kafka;

import io.millrace.copy.CopyException;
import io.millrace.protocol.Bytes;
import io.millrace.protocol.record.Compression;
import java.lang.reflect.Field;
import java.util.LinkedHashSet;
import java.util.List;
import java.util.Objects;
import java.util.Properties;
import java.util.Set;
import org.apache.kafka.clients.consumer.KafkaConsumer;
import org.apache.kafka.clients.consumer.internals.AbstractFetch;
import org.apache.kafka.clients.consumer.internals.ClassicKafkaConsumer;
import org.apache.kafka.clients.consumer.internals.CompletedFetch;
import org.apache.kafka.clients.consumer.internals.FetchBuffer;
import org.apache.kafka.common.ClusterResource;
import org.apache.kafka.common.ClusterResourceListener;
import org.apache.kafka.common.record.internal.RecordBatch;
import org.apache.kafka.common.serialization.Deserializer;
import org.jspecify.annotations.Nullable;

/**
 * A deserializer that also returns the codec of the batch that Kafka's consumer is reading. The consumer has no API for
 * that, so this class reads private fields of the bundled version (docs/dev/recovery.md#imports-that-keep-offsets).
 * Not thread-safe.
 */
final class CodecDeserializer implements Deserializer<CodecDeserializer.Decoded>, ClusterResourceListener {
    /** The path from a consumer to its current batch. */
    private static final List<Field> PATH = List.of(
            field(KafkaConsumer.class, "delegate"),
            field(ClassicKafkaConsumer.class, "fetcher"),
            field(AbstractFetch.class, "fetchBuffer"),
            field(FetchBuffer.class, "nextInLineFetch"),
            field(CompletedFetch.class, "currentBatch"));

    private static final List<Compression> BY_ID = List.of(Compression.values());

    /** A key or a value that is not null. */
    record Decoded(Bytes bytes, Compression codec) {}

    private @Nullable KafkaConsumer<Decoded, Decoded> consumer;

    private final Set<String> clusterIds = new LinkedHashSet<>();

    KafkaConsumer<Decoded, Decoded> newConsumer(Properties properties) {
        consumer = new KafkaConsumer<>(properties, this, this);
        return consumer;
    }

    @Override
    public void onUpdate(ClusterResource cluster) {
        if (cluster.clusterId() != null) {
            clusterIds.add(cluster.clusterId());
        }
    }

    /**
     * Fails if the consumer has seen more than one cluster id. If another cluster takes the source's addresses, Kafka's
     * consumer continues to read topics with the same names from it.
     */
    void checkCluster() {
        if (clusterIds.size() > 1) {
            throw new CopyException("the source's addresses have led to different clusters: " + clusterIds);
        }
    }

    @Override
    public Decoded deserialize(String topic, byte[] data) {
        try {
            Object current = Objects.requireNonNull(consumer);
            for (Field field : PATH) {
                current = field.get(current);
            }
            RecordBatch batch = (RecordBatch) current;
            return new Decoded(Bytes.wrap(data), BY_ID.get(batch.compressionType().id));
        } catch (IllegalAccessException e) {
            throw new IllegalStateException(e);
        }
    }

    private static Field field(Class<?> type, String name) {
        try {
            Field field = type.getDeclaredField(name);
            field.setAccessible(true);
            return field;
        } catch (NoSuchFieldException e) {
            throw new IllegalStateException("The mirror needs the version of kafka-clients that it was built with", e);
        }
    }
}
