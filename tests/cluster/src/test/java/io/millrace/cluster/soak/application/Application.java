package io.millrace.cluster.soak.application;

import io.millrace.client.MillraceClient;
import java.time.Duration;
import java.util.Map;
import java.util.function.Consumer;

/**
 * An application of one tenant, which sends messages and receives them again. Its sender and its receiver run on
 * different threads. After an exception, the caller closes the one that has failed, and opens a new one.
 */
public interface Application {
    int PARTITIONS = 3;
    short REPLICAS = 3;
    Duration POLL_TIMEOUT = Duration.ofSeconds(1);

    /** The topic settings that let retention keep up with a low rate. */
    Map<String, String> TOPIC_SETTINGS = Map.of("segment.ms", "30000");

    /** The text of the messages in aborted transactions, which must never be received. */
    String ABORTED = "aborted";

    /** A producer with its connections. */
    interface Sender extends AutoCloseable {
        /**
         * Sends a message, and waits until it is acknowledged.
         *
         * @param number counts from 0. It selects the key, and the messages that are delayed or follow an abort
         */
        void send(int number, String message) throws Exception;

        @Override
        void close();
    }

    /** A consumer with its connections. */
    interface Receiver extends AutoCloseable {
        /** Waits briefly for messages, passes them to the handler, and then commits or acknowledges them. */
        void poll(Consumer<String> handler) throws Exception;

        @Override
        void close();
    }

    /** Creates the topics, unless they are those of another tenant. The call can be repeated after a failure. */
    void create(MillraceClient operator) throws Exception;

    Sender openSender();

    Receiver openReceiver();

    /**
     * Deletes what an operator would delete. Consumer groups, producers and transactional ids are left to expire. The
     * call can be repeated after a failure.
     */
    void delete(MillraceClient operator) throws Exception;

    /** Returns the key of a message. Keys repeat, so that a compacted topic has a bounded size. */
    static String keyOf(int number) {
        return "key-" + number % 100;
    }
}
