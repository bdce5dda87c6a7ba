/**
 * The authentication of Kafka connections, with SASL or a client certificate.
 * Start with {@code KafkaAuthenticator}.
 */
@NullMarked
package io.millrace.broker.listener.kafka.sasl;

import org.jspecify.annotations.NullMarked;
