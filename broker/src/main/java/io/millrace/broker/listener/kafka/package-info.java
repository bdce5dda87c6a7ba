/**
 * The listener for the Kafka protocol (docs/dev/requests.md#the-kafka-protocol). Start with {@code KafkaProtocol}.
 *
 * <pre>
 *  KafkaConnection ──▶ FrameQueue ──▶ KafkaDispatcher ──▶ KafkaHandler ──▶ ResponseSequencer ──▶ FrameWriter
 *  event loop                         parses              calls the API    request order         event loop
 * </pre>
 *
 * <p>The subpackages hold the handlers. They use the types in {@code request}, and never see the connection.
 *
 * <p>Kafka's behavior is the specification, because clients depend on details that no KIP states
 * (docs/dev/requests.md#kafka-as-the-specification). A client decides from the error code whether to retry, to look
 * for another broker or to give up, and it accepts different codes in each response. Handlers therefore often override
 * the mapping in {@code KafkaErrors}.
 *
 * <p>A request's cost must stay linear in its size. The client chooses every name and number, so hash keys are {@code
 * Comparable}, and error messages for single entries are limited. Do not search Kafka's keyed collections, which are
 * lists in the relocated classes.
 *
 * <p>To serve a new API or version, add it in the {@code register} method of its package, and ApiVersions advertises
 * it. It also needs a scenario in the test package {@code differential}, which compares the responses with Kafka's, and
 * an entry in {@code docs/kafka.md}.
 */
@NullMarked
package io.millrace.broker.listener.kafka;

import org.jspecify.annotations.NullMarked;
