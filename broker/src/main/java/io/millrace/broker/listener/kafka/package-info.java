/**
 * The listener for the Kafka protocol (decision 046). Start with {@code KafkaProtocol}.
 *
 * <pre>
 *  KafkaConnection ──▶ FrameQueue ──▶ KafkaDispatcher ──▶ KafkaHandler ──▶ ResponseSequencer ──▶ FrameWriter
 *  event loop                         parses              calls the API    request order         event loop
 * </pre>
 *
 * <p>The subpackages hold the handlers. They use the types in {@code request}, and never see the connection.
 */
@NullMarked
package io.millrace.broker.listener.kafka;

import org.jspecify.annotations.NullMarked;
