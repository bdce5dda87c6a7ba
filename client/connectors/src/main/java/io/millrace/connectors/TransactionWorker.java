package io.millrace.connectors;

import akka.stream.javadsl.Sink;
import akka.stream.javadsl.SinkQueueWithCancel;
import akka.stream.javadsl.Source;
import io.millrace.client.consumer.Consumer;
import io.millrace.client.consumer.ConsumerRecord;
import io.millrace.client.consumer.OffsetAndMetadata;
import io.millrace.client.consumer.RebalanceListener;
import io.millrace.client.producer.Producer;
import io.millrace.client.producer.ProducerRecord;
import io.millrace.client.producer.TransactionalProducer;
import io.millrace.protocol.TopicPartition;
import java.time.Duration;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.concurrent.CancellationException;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.CompletionStage;
import java.util.concurrent.ExecutionException;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.TimeoutException;
import java.util.function.Supplier;
import java.util.stream.Collectors;

/**
 * The loop of a {@link Transactional} source. The assignment changes only during a poll, when no transaction is open.
 * If the group reassigns a partition during a transaction, the coordinator rejects its offsets, or makes the next owner
 * wait for the outcome.
 */
final class TransactionWorker extends SourceWorker<Transactional.Commit> {
    private final Transactional transactional;
    private final SourceSettings<?, ?> input;
    private final List<String> topics;
    private final Supplier<Transactional.Processor> processors;
    private final Map<TopicPartition, Long> committed = new HashMap<>();

    TransactionWorker(
            Transactional transactional,
            SourceSettings<?, ?> input,
            List<String> topics,
            Supplier<Transactional.Processor> processors) {
        this.transactional = transactional;
        this.input = input;
        this.topics = topics;
        this.processors = processors;
    }

    @Override
    void run() throws Exception {
        Transactional.Processor processor = processors.get();
        // The producer closes first, which aborts an open transaction before the partitions are released.
        try (Consumer consumer = input.newConsumer();
                TransactionalProducer producer = input.client()
                        .transactionalProducer(transactional.transactionalId(), transactional.settings())) {
            wakeWith(consumer::wakeup);
            producer.initTransactions();
            consumer.subscribe(topics, listener(consumer, processor));
            while (!isStopping()) {
                if (output.hasDemand()) {
                    consumer.resume(consumer.paused());
                    transact(List.copyOf(consumer.poll(TICK)), consumer, producer, processor);
                } else {
                    consumer.pause(consumer.assignment());
                    var unused = consumer.poll(TICK); // returns nothing, but keeps the membership
                }
            }
        }
    }

    private void transact(
            List<ConsumerRecord> records,
            Consumer consumer,
            TransactionalProducer producer,
            Transactional.Processor processor)
            throws Exception {
        // Positions also pass markers and aborted records, so they can advance without any records.
        records.forEach(record -> committed.remove(record.topicPartition()));
        Map<TopicPartition, Long> offsets = new HashMap<>();
        consumer.assignment()
                .forEach(partition -> consumer.position(partition).ifPresent(next -> offsets.put(partition, next)));
        offsets.entrySet().removeAll(committed.entrySet());
        if (offsets.isEmpty()) {
            return;
        }
        Source<ProducerRecord, ?> results =
                records.isEmpty() ? Source.empty() : processor.process(records, this::isCancelled);
        producer.beginTransaction();
        send(results, producer);
        producer.sendOffsets(
                offsets.entrySet().stream()
                        .collect(Collectors.toMap(Map.Entry::getKey, next -> new OffsetAndMetadata(next.getValue()))),
                consumer.groupMetadata());
        checkNotCancelled();
        producer.commitTransaction();
        committed.putAll(offsets);
        output.add(List.of(new Transactional.Commit(records.size(), Map.copyOf(offsets))));
    }

    private void send(Source<ProducerRecord, ?> results, Producer producer) throws Exception {
        SinkQueueWithCancel<List<ProducerRecord>> queue = results.groupedWithin(100, Duration.ofMillis(20))
                .completionTimeout(transactional.settings().timeout())
                .runWith(Sink.queue(), transactional.system());
        try {
            for (var batch = await(queue.pull()); batch.isPresent(); batch = await(queue.pull())) {
                // A failed record fails the commit.
                batch.get().forEach(record -> producer.send(record, (written, failure) -> {}));
            }
        } finally {
            queue.cancel();
        }
    }

    private <T> T await(CompletionStage<T> stage) throws InterruptedException, ExecutionException {
        CompletableFuture<T> future = stage.toCompletableFuture();
        while (true) {
            checkNotCancelled();
            try {
                return future.get(TICK.toMillis(), TimeUnit.MILLISECONDS);
            } catch (TimeoutException e) {
                // The flow is still running.
            }
        }
    }

    private boolean isCancelled() {
        return output.isClosed() || isShuttingDown();
    }

    private void checkNotCancelled() {
        if (isCancelled()) {
            throw new CancellationException();
        }
    }

    private RebalanceListener listener(Consumer consumer, Transactional.Processor processor) {
        return new RebalanceListener() {
            @Override
            public void onPartitionsAssigned(Set<TopicPartition> partitions) {
                consumer.pause(partitions);
                wake();
            }

            @Override
            public void onPartitionsRevoked(Set<TopicPartition> partitions) {
                onPartitionsLost(partitions);
            }

            @Override
            public void onPartitionsLost(Set<TopicPartition> partitions) {
                committed.keySet().removeAll(partitions);
                processor.release(partitions);
            }
        };
    }
}
