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
import io.millrace.client.consumer.ConsumerRecord;
import io.millrace.client.consumer.TypedRecord;
import io.millrace.client.producer.Producer;
import io.millrace.client.producer.ProducerRecord;
import io.millrace.client.producer.ProducerSettings;
import io.millrace.client.producer.RecordMetadata;
import io.millrace.client.tracing.Tracing;
import io.millrace.protocol.record.RecordBatchBuilder;
import java.util.ArrayList;
import java.util.Collections;
import java.util.List;
import java.util.Optional;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.CompletionStage;
import java.util.function.Function;

/**
 * The stages that write records. Each run has its own producer. They apply back-pressure while its buffer is full or
 * 10,000 elements or 20 MiB are waiting for their acknowledgement or for the next stage. A record that fails after the
 * producer's retries fails the stream, whatever its supervision strategy.
 */
public final class Producers {
    private static final int SLOTS = 10_000;
    private static final int SLOT_BYTES = 2 << 10;

    private record Sent<T>(CompletionStage<Result<T>> result, long bytes) {
        /** The buffer of {@code mapAsync} counts elements, so empty ones follow a result in proportion to its size. */
        List<CompletionStage<List<Result<T>>>> slots() {
            List<CompletionStage<List<Result<T>>>> slots = new ArrayList<>();
            slots.add(result.thenApply(List::of));
            slots.addAll(Collections.nCopies(
                    (int) Math.min(SLOTS, bytes / SLOT_BYTES), CompletableFuture.completedFuture(List.of())));
            return slots;
        }
    }

    /** An element whose records have all been acknowledged, with their positions in the same order. */
    public record Result<T>(T passThrough, List<RecordMetadata> metadata) {}

    private Producers() {}

    /** Writes each record, and completes when all are acknowledged. */
    public static Sink<ProducerRecord, CompletionStage<Done>> plainSink(
            MillraceClient client, ProducerSettings settings) {
        return Producers.<ProducerRecord>flow(client, settings, List::of).toMat(Sink.ignore(), Keep.right());
    }

    /**
     * Writes any number of records for each element. It keeps the order, so a {@link Committer} may follow. If an
     * element comes from one of the {@link Consumers}, its records continue its trace.
     */
    public static <T> Flow<T, Result<T>, NotUsed> flow(
            MillraceClient client, ProducerSettings settings, Function<T, List<ProducerRecord>> toRecords) {
        return Flow.<T>create()
                .<Producer, Sent<T>>statefulMap(
                        () -> client.newProducer(settings),
                        (producer, element) -> Pair.create(producer, send(client, producer, element, toRecords)),
                        producer -> {
                            try (producer) {
                                producer.flush(); // The last records also get their whole delivery timeout.
                            }
                            return Optional.empty();
                        })
                .async(ActorAttributes.IODispatcher().dispatcher()) // because send and close can block
                .mapConcat(Sent::slots)
                .mapAsync(SLOTS, slot -> slot)
                .mapConcat(results -> results)
                // An inherited "resume" would drop a failed record, and a committer would then pass it.
                .addAttributes(ActorAttributes.withSupervisionStrategy(Supervision.getStoppingDecider()));
    }

    /** Returns the consumed record in an element that comes from one of our sources. */
    private static Optional<ConsumerRecord> causeOf(Object element) {
        return switch (element) {
            case CommittableMessage<?, ?> message -> causeOf(message.record());
            case LeasedMessage<?, ?> message -> causeOf(message.record());
            case Result<?> result -> causeOf(result.passThrough());
            case TypedRecord<?, ?> record -> Optional.of(record.raw());
            case null, default -> Optional.empty();
        };
    }

    private static <T> Sent<T> send(
            MillraceClient client, Producer producer, T element, Function<T, List<ProducerRecord>> toRecords) {
        Optional<ConsumerRecord> cause = causeOf(element);
        Tracing.Processing span =
                cause.isPresent() ? client.tracing().startProcess("", List.of(cause.get()), 0) : () -> {};
        List<CompletableFuture<RecordMetadata>> sent;
        long bytes = cause.map(input -> RecordBatchBuilder.sizeOfBatchOf(input.key(), input.value(), input.headers()))
                .orElse(0L);
        try (span) {
            List<ProducerRecord> records = toRecords.apply(element);
            bytes += records.stream().mapToLong(Producers::sizeOf).sum();
            sent = records.stream()
                    .map(record -> producer.send(cause.map(record::withTraceOf).orElse(record)))
                    .toList();
        }
        CompletionStage<Result<T>> result = CompletableFuture.allOf(sent.toArray(CompletableFuture<?>[]::new))
                .thenApply(all -> new Result<>(
                        element, sent.stream().map(CompletableFuture::join).toList()));
        return new Sent<>(result, bytes);
    }

    static long sizeOf(ProducerRecord record) {
        return RecordBatchBuilder.sizeOfBatchOf(record.key(), record.value(), record.headers());
    }
}
