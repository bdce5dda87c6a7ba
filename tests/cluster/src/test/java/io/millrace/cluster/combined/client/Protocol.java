package io.millrace.cluster.combined.client;

import io.millrace.client.consumer.ConsumerRecord;
import io.millrace.client.consumer.RebalanceListener;
import io.millrace.client.producer.BatchCompression;
import io.millrace.client.producer.ProducerRecord;
import io.millrace.cluster.combined.model.Event.Action;
import io.millrace.cluster.combined.model.Position;
import io.millrace.cluster.combined.plan.Feature;
import java.time.Duration;
import java.util.Collection;
import java.util.List;
import java.util.Optional;
import java.util.concurrent.CompletableFuture;
import java.util.function.Function;

/** The clients of one protocol. Both protocols use the record types of Millrace's client. */
interface Protocol {
    Duration POLL_TIMEOUT = Duration.ofMillis(500);
    Duration SESSION_TIMEOUT = Duration.ofSeconds(8);
    Duration TRANSACTION_TIMEOUT = Duration.ofSeconds(8);
    Duration CLOSE_TIMEOUT = Duration.ofSeconds(1);
    int JOBS_PER_POLL = 20;

    /** An idempotent or transactional producer. */
    interface Sender extends AutoCloseable {
        CompletableFuture<Position> send(ProducerRecord record);

        void begin();

        void end(boolean commit);

        @Override
        void close();
    }

    /** A member of a consumer group, without automatic commits. */
    interface Member extends AutoCloseable {
        List<ConsumerRecord> poll();

        /** Commits these offsets. Without any, it commits the positions, which also pass transaction markers. */
        void commit(Collection<Position> next);

        @Override
        void close();
    }

    /** A leased message. Settling it returns a future that completes if the broker confirms the settlement. */
    record Lease(ConsumerRecord record, int attempt, Function<Action, CompletableFuture<?>> settle) {}

    /** A member of a share group. */
    interface Worker extends AutoCloseable {
        List<Lease> poll();

        /** Sends the settlements, if the client does not do that by itself. */
        default void flush() {}

        @Override
        void close();
    }

    Sender sender(Optional<String> transactionalId, BatchCompression codec);

    Member member(Feature group, RebalanceListener listener);

    Worker worker(String group, List<String> topics);
}
