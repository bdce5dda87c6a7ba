package io.millrace.benchmarks.cluster;

import io.millrace.cli.load.LoadGenerator;
import java.util.List;
import java.util.function.IntConsumer;
import java.util.function.LongConsumer;

/** One system's Java client, configured as a careful user of that system would. */
public interface LoadClient extends AutoCloseable {
    /** The maximum batch size. */
    int BATCH_BYTES_MAX = 256 * 1024;

    /** The linger time in throughput scenarios. */
    int LINGER_MILLIS = 5;

    /** The limit on a producer's unacknowledged bytes, which is the default of both Kafka and Millrace. */
    int BUFFER_BYTES = 32 * 1024 * 1024;

    /** The maximum number of records per poll. */
    int POLL_RECORDS_MAX = 10_000;

    /** Creates a topic with three replicas per partition, and waits until it exists. */
    void createTopic(String topic, int partitions) throws Exception;

    void deleteTopic(String topic) throws Exception;

    /**
     * Creates a producer.
     *
     * @param values the record values, used in rotation
     * @param linger true to optimize for throughput and let the client choose partitions; false to optimize for latency
     *     and assign partitions round-robin
     */
    Sender sender(String topic, int partitions, List<byte[]> values, boolean linger) throws Exception;

    /**
     * Starts a consumer without a group on its own thread. It reads all partitions from the beginning until it is
     * closed.
     *
     * @param handler receives the size of each value; an empty value may have been written when the topic was created
     */
    Receiver receive(String topic, int partitions, IntConsumer handler) throws Exception;

    /** Creates a share group, or its equivalent, that starts at the topic's beginning. */
    void createQueue(String topic, String group, int partitions) throws Exception;

    /** Deletes a group whose consumers have closed, if keeping it could slow later groups down. */
    default void deleteQueue(String group) throws Exception {}

    /**
     * Starts a consumer of that group on its own thread. It acknowledges every message.
     *
     * @param partition the partition to read, if the system cannot assign partitions
     * @param handler receives the number of messages after the servers have confirmed their acknowledgements
     */
    Receiver receiveFromQueue(String topic, String group, int partition, IntConsumer handler) throws Exception;

    /**
     * Connects a publisher to a handler, with the client's default settings but without linger.
     *
     * @param isQueue whether the handler consumes a queue, and acknowledges each message
     * @param handler receives the number of each message, on any thread
     */
    Pipeline pipeline(String topic, int partitions, boolean isQueue, LongConsumer handler) throws Exception;

    @Override
    void close();

    /** A publisher and its consumer. */
    record Pipeline(Publisher publisher, AutoCloseable producer, AutoCloseable consumer) implements AutoCloseable {
        void publish(int key, long number) {
            publisher.publish(key, number);
        }

        @Override
        public void close() {
            try {
                producer.close();
                consumer.close();
            } catch (Exception e) {
                throw new IllegalStateException("cannot close the pipeline", e);
            }
        }
    }

    /** The sender of a {@link Pipeline}. It does not wait, and a message that fails is never handled. */
    interface Publisher {
        void publish(int key, long number);
    }

    /** A consumer. */
    interface Receiver extends AutoCloseable {
        /**
         * Stops the consumer.
         *
         * @throws IllegalStateException if it has failed
         */
        @Override
        void close();
    }

    /** A producer. */
    interface Sender extends LoadGenerator.Target, AutoCloseable {
        @Override
        void close();
    }
}
