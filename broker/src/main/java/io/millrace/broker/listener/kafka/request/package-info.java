/**
 * The types that the handlers of Kafka requests share. Start with {@code KafkaHandlers}.
 *
 * <p>Most handlers are shared by all connections. What they must remember about a client belongs in {@code
 * ConnectionState}. A connection ends in two steps: the disconnect cancels its reads, and its writes and state are
 * closed after its last request. A producer with acks=0 may disconnect right after it has sent its records.
 */
@NullMarked
package io.millrace.broker.listener.kafka.request;

import org.jspecify.annotations.NullMarked;
