package io.millrace.connectors;

import akka.actor.ActorSystem;
import akka.stream.javadsl.Source;
import com.typesafe.config.ConfigFactory;
import io.millrace.client.MillraceClient;
import io.millrace.client.consumer.FetchedRecords;
import io.millrace.client.consumer.IsolationLevel;
import io.millrace.client.consumer.TypedRecord;
import io.millrace.client.producer.ProducerRecord;
import io.millrace.client.producer.ProducerSettings;
import io.millrace.client.serialization.Serdes;
import io.millrace.protocol.Bytes;
import io.millrace.testkit.EmbeddedCluster;
import java.util.ArrayList;
import java.util.List;
import java.util.Objects;
import java.util.concurrent.CompletionStage;
import java.util.concurrent.atomic.AtomicInteger;
import java.util.stream.IntStream;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Timeout;

/** A broker and an actor system that all tests of the module share, and an input and output topic for each test. */
@Tag("slow")
@Timeout(180)
abstract class StreamTestBase {
    private static final EmbeddedCluster CLUSTER = EmbeddedCluster.start();
    private static final AtomicInteger NAMES = new AtomicInteger();
    static final MillraceClient CLIENT = CLUSTER.client();
    static final ActorSystem SYSTEM =
            ActorSystem.create("test", ConfigFactory.parseString("akka.actor.provider = local"));

    static {
        Runtime.getRuntime().addShutdownHook(new Thread(CLUSTER::close));
    }

    final String input = newTopic(2);
    final String output = newTopic(1);
    final String group = newName();
    final SourceSettings<String, String> settings =
            SourceSettings.create(CLIENT, Serdes.string(), Serdes.string()).withGroup(group);

    static String newName() {
        return "name-" + NAMES.incrementAndGet();
    }

    private static String newTopic(int partitions) {
        return CLIENT.admin().createTopic(newName(), partitions, 1).name();
    }

    static <T> T join(CompletionStage<T> stage) {
        return stage.toCompletableFuture().join();
    }

    static List<String> numbers(int from, int to) {
        return IntStream.range(from, to).mapToObj(Integer::toString).toList();
    }

    static String valueOf(TypedRecord<?, String> record) {
        return Objects.requireNonNull(record.value());
    }

    static void write(List<ProducerRecord> records) {
        join(Source.from(records).runWith(Producers.plainSink(CLIENT, ProducerSettings.DEFAULT), SYSTEM));
    }

    void write(int partition, List<String> values) {
        write(values.stream()
                .map(value -> ProducerRecord.of(input, Bytes.utf8(value)).withPartition(partition))
                .toList());
    }

    ProducerRecord copy(TypedRecord<?, String> record) {
        return ProducerRecord.of(output, Bytes.utf8(valueOf(record)));
    }

    static long highWatermark(String topic) {
        return CLIENT.reader(topic, 0)
                .offsets(IsolationLevel.READ_UNCOMMITTED)
                .join()
                .latest();
    }

    /** Returns all committed values of partition 0, after its open transactions have ended. */
    static List<String> read(String topic) {
        List<String> values = new ArrayList<>();
        for (long offset = 0, end = highWatermark(topic); offset < end; ) {
            FetchedRecords fetched = CLIENT.reader(topic, 0).fetch(offset).join();
            fetched.records()
                    .forEach(record ->
                            values.add(Objects.requireNonNull(record.value()).toUtf8()));
            offset = fetched.nextOffset();
        }
        return values;
    }

    /** Returns the sum of the group's committed offsets. */
    long committed() {
        try (var consumer = settings.newConsumer()) {
            return consumer.committed(consumer.partitionsOf(input)).values().stream()
                    .mapToLong(offset -> offset.offset())
                    .sum();
        }
    }
}
