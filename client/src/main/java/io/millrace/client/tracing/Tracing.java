package io.millrace.client.tracing;

import io.millrace.client.consumer.ConsumerRecord;
import io.millrace.client.producer.ProducerRecord;
import io.millrace.client.producer.SendCallback;
import java.util.List;
import java.util.function.Consumer;

/**
 * The hooks through which a client records spans. {@link OpenTelemetryTracing} is the implementation. This interface
 * has no OpenTelemetry types, so that the client works without that library. Implementations must be thread-safe, and
 * must not block or throw.
 */
public interface Tracing {
    /** Records nothing and adds no headers. */
    Tracing NONE = new Tracing() {};

    /**
     * Starts the span of a send on the application's thread.
     *
     * @param operation "send", "schedule" for a delayed message, or "prepare" for a half message
     * @param record the application's record
     * @param callback receives the result; delayed and half messages succeed without metadata
     * @return the record and the callback to use instead
     */
    default Send startSend(String operation, ProducerRecord record, SendCallback callback) {
        return new Send(record, callback);
    }

    /**
     * Starts a poll or a receive on the application's thread.
     *
     * @param group the consumer group or share group, or an empty string
     * @return the action that records the span; it is called only if records arrive
     */
    default Consumer<List<ConsumerRecord>> startReceive(String group) {
        return records -> {};
    }

    /**
     * Starts a process span and makes it current. The client does this around its handlers. An application that polls
     * calls it to continue the trace of a record.
     *
     * @param group the consumer group or share group, or an empty string
     * @param records the records that are processed together; a single record becomes the span's parent
     * @param deliveryCount the delivery count of a queue message, the number of a half message's check, or 0
     * @return the span, which the same thread must close
     */
    default Processing startProcess(String group, List<ConsumerRecord> records, int deliveryCount) {
        return () -> {};
    }

    /**
     * A send in progress.
     *
     * @param record the record with its trace headers
     * @param callback ends the span and then calls the original callback
     */
    record Send(ProducerRecord record, SendCallback callback) {}

    /** A process span that is current on its thread. */
    interface Processing extends AutoCloseable {
        /**
         * Marks the span as failed.
         *
         * @param cause the handler's exception
         */
        default void fail(Throwable cause) {}

        /** Ends the span, and restores the thread's previous context. */
        @Override
        void close();
    }
}
