/**
 * The authentication of Kafka connections, with SASL or a client certificate.
 * Start with {@code KafkaAuthenticator}.
 *
 * <p>This package only parses the mechanisms' messages. The {@code Authenticator} of all protocols checks the
 * credentials, so its throttling, auditing and session expiry apply. Kafka's own SASL servers are not used, because
 * they would block a thread while a check is delayed (docs/dev/requests.md#the-kafka-protocol).
 */
@NullMarked
package io.millrace.broker.listener.kafka.sasl;

import org.jspecify.annotations.NullMarked;
