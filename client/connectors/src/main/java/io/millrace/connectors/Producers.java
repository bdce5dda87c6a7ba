package io.millrace.connectors;

import akka.Done;
import akka.NotUsed;
import akka.japi.Pair;
import akka.stream.ActorAttributes;
import akka.stream.Supervision;
import akka.stream.javadsl.Flow;
import akka.stream.javadsl.Keep;
import akka.stream.javadsl.Sink;
import io.millrace.client.MillraceClient;
import io.millrace.client.producer.Producer;
import io.millrace.client.producer.ProducerRecord;
import io.millrace.client.producer.ProducerSettings;
import io.millrace.client.producer.RecordMetadata;
import java.util.List;
import java.util.Optional;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.CompletionStage;
import java.util.function.Function;

/**
 * The stages that write records. Each run has its own producer. They apply back-pressure while its buffer is full or
 * 10,000 elements are unacknowledged. A record that fails after the producer's retries fails the stream,
 * whatever its supervision strategy.
 */
public final class Producers {
    private static final int IN_FLIGHT_MAX = 10_000;

    /** An element whose records have all been acknowledged, with their positions in the same order. */
    public record Result<T>(T passThrough, List<RecordMetadata> metadata) {}

    private Producers() {}

    /** Writes each record, and completes when all are acknowledged. */
    public static Sink<ProducerRecord, CompletionStage<Done>> plainSink(
            MillraceClient client, ProducerSettings settings) {
        return Producers.<ProducerRecord>flow(client, settings, List::of).toMat(Sink.ignore(), Keep.right());
    }

    /** Writes any number of records for each element. It keeps the order, so a {@link Committer} may follow. */
    public static <T> Flow<T, Result<T>, NotUsed> flow(
            MillraceClient client, ProducerSettings settings, Function<T, List<ProducerRecord>> toRecords) {
        return Flow.<T>create()
                .<Producer, CompletionStage<Result<T>>>statefulMap(
                        () -> client.newProducer(settings),
                        (producer, element) -> Pair.create(producer, send(producer, element, toRecords.apply(element))),
                        producer -> {
                            producer.close();
                            return Optional.empty();
                        })
                .async(ActorAttributes.IODispatcher().dispatcher()) // because send and close can block
                .mapAsync(IN_FLIGHT_MAX, result -> result)
                // An inherited "resume" would drop a failed record, and a committer would then pass it.
                .addAttributes(ActorAttributes.withSupervisionStrategy(Supervision.getStoppingDecider()));
    }

    private static <T> CompletionStage<Result<T>> send(Producer producer, T element, List<ProducerRecord> records) {
        List<CompletableFuture<RecordMetadata>> sent =
                records.stream().map(producer::send).toList();
        return CompletableFuture.allOf(sent.toArray(CompletableFuture<?>[]::new))
                .thenApply(all -> new Result<>(
                        element, sent.stream().map(CompletableFuture::join).toList()));
    }
}
