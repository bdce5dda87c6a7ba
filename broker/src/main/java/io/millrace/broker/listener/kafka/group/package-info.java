/** The handlers of Kafka's requests for consumer groups and their offsets. */
@NullMarked
package io.millrace.broker.listener.kafka.group;

import org.jspecify.annotations.NullMarked;
