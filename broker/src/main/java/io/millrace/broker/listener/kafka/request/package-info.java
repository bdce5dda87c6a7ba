/** The types that the handlers of Kafka requests share. Start with {@code KafkaHandlers}. */
@NullMarked
package io.millrace.broker.listener.kafka.request;

import org.jspecify.annotations.NullMarked;
