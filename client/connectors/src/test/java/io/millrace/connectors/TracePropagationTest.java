package io.millrace.connectors;

import static org.assertj.core.api.Assertions.assertThat;

import akka.stream.javadsl.Flow;
import akka.stream.javadsl.Sink;
import akka.stream.javadsl.Source;
import io.millrace.client.consumer.ConsumerRecord;
import io.millrace.client.consumer.TypedRecord;
import io.millrace.client.producer.ProducerRecord;
import io.millrace.client.producer.ProducerSettings;
import io.millrace.client.serialization.Serdes;
import io.millrace.connectors.processing.Topology;
import io.millrace.protocol.Bytes;
import io.millrace.protocol.TopicPartition;
import io.millrace.protocol.record.Header;
import java.util.List;
import java.util.Map;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Test;

/** Each input has its value as its trace header, so an output must have the header that equals its own value. */
class TracePropagationTest extends StreamTestBase {
    private static final int RECORDS = 40;

    private final Transactional transactions = Transactional.create(SYSTEM, group);

    @BeforeEach
    void writeInput() {
        write(numbers(0, RECORDS).stream()
                .map(Bytes::utf8)
                .map(value -> ProducerRecord.of(input, value).withHeader("traceparent", value))
                .toList());
    }

    @Test
    void producerFlowContinuesTheTraceOfItsElement() {
        var source = Consumers.committableSource(settings, Subscription.topics(input))
                .via(Producers.flow(CLIENT, ProducerSettings.DEFAULT, message -> List.of(copy(message.record()))));

        assertThat(outputOf(source)).allMatch(TracePropagationTest::hasItsOwnTrace);
    }

    @Test
    void transactionalFlowContinuesEachTrace() {
        assertThat(outputOf(transactions.flow(settings, List.of(input), Flow.fromFunction(this::copy))))
                .allMatch(TracePropagationTest::hasItsOwnTrace);
    }

    @Test
    void batchingFlowNeverGetsTheTraceOfAnotherRecord() {
        var flow = Flow.<TypedRecord<String, String>>create()
                .grouped(3)
                .mapConcat(three -> three)
                .map(this::copy);

        assertThat(outputOf(transactions.flow(settings, List.of(input), flow)))
                .allMatch(record -> record.headers().isEmpty() || hasItsOwnTrace(record));
    }

    @Test
    @SuppressWarnings("NullAway") // It loses the key's annotation when it infers the type of a function.
    void topologyContinuesEachTraceThroughARepartition() {
        Topology topology = new Topology(group);
        topology.stream(input, Serdes.string(), Serdes.string())
                .groupBy("value", (key, value) -> value, Serdes.string(), Serdes.string())
                .to(output, Serdes.string());

        assertThat(outputOf(topology.source(CLIENT, transactions))).allMatch(TracePropagationTest::hasItsOwnTrace);
    }

    private <T> List<ConsumerRecord> outputOf(Source<T, Control> source) {
        Control running = source.to(Sink.ignore()).run(SYSTEM);
        var records =
                join(Consumers.plainSource(settings, Subscription.assignment(Map.of(new TopicPartition(output, 0), 0L)))
                        .map(TypedRecord::raw)
                        .take(RECORDS)
                        .runWith(Sink.seq(), SYSTEM));
        join(running.shutdown());
        return records;
    }

    private static boolean hasItsOwnTrace(ConsumerRecord record) {
        return record.headers().equals(List.of(new Header("traceparent", record.value())));
    }
}
