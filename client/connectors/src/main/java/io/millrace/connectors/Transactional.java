package io.millrace.connectors;

import akka.actor.ClassicActorSystemProvider;
import akka.stream.javadsl.Flow;
import akka.stream.javadsl.Source;
import io.millrace.client.consumer.ConsumerRecord;
import io.millrace.client.consumer.TypedRecord;
import io.millrace.client.producer.ProducerRecord;
import io.millrace.client.producer.TransactionSettings;
import io.millrace.protocol.TopicPartition;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.function.BooleanSupplier;
import java.util.function.Supplier;

/**
 * Exactly-once processing from topics to topics (KIP-447). The records of each poll run through a flow to its end. Its
 * output and the consumed offsets are then committed in one transaction. The flow may therefore filter, expand and
 * reorder. It starts again for each transaction, so operators such as {@code scan} keep no state between them.
 *
 * <p>Any failure aborts the transaction and fails the source. Cancelling the source also aborts, unless the commit has
 * started. A new run continues after the last commit, so wrap the source in a {@code RestartSource}.
 *
 * @param system runs the flow of each transaction
 * @param transactionalId unique to this instance of the application, and the same after a restart
 * @param settings its timeout also limits how long the flow may take for one poll
 */
public record Transactional(ClassicActorSystemProvider system, String transactionalId, TransactionSettings settings) {
    /**
     * A committed transaction.
     *
     * @param consumed the number of input records
     * @param offsets the next offset of each partition that has advanced
     */
    public record Commit(int consumed, Map<TopicPartition, Long> offsets) {}

    /** A transformation with state. It is discarded after a failed transaction, so it needs no rollback. */
    @FunctionalInterface
    public interface Processor {
        /**
         * Returns the output for the records of one poll. It runs on the source's thread before the transaction begins,
         * and may block.
         *
         * @param isCancelled becomes true when the result is no longer needed
         */
        Source<ProducerRecord, ?> process(List<ConsumerRecord> records, BooleanSupplier isCancelled);

        /** Discards the state of partitions that were revoked or lost. No transaction is open. */
        default void release(Set<TopicPartition> partitions) {}
    }

    /** Returns an instance with the default transaction settings. */
    public static Transactional create(ClassicActorSystemProvider system, String transactionalId) {
        return new Transactional(system, transactionalId, TransactionSettings.DEFAULT);
    }

    /**
     * Returns a source that runs one transaction for each element that is requested.
     *
     * @throws IllegalArgumentException if the input has no group
     */
    public <K, V> Source<Commit, Control> flow(
            SourceSettings<K, V> input, List<String> topics, Flow<TypedRecord<K, V>, ProducerRecord, ?> transform) {
        return process(
                input,
                topics,
                () -> (records, isCancelled) ->
                        Source.from(records).map(input::deserialize).via(transform));
    }

    /** Like {@link #flow}, with a new processor for each run. The input's deserializers are not used. */
    public Source<Commit, Control> process(
            SourceSettings<?, ?> input, List<String> topics, Supplier<Processor> processors) {
        input.requireGroup();
        List<String> names = List.copyOf(topics);
        return SourceWorker.source(() -> new TransactionWorker(this, input, names, processors));
    }
}
