package io.millrace.broker.listener.kafka.request;

import io.millrace.shaded.kafka.common.protocol.ApiMessage;
import java.util.concurrent.CompletionStage;

/**
 * The implementation of one Kafka API. It must be thread-safe and must not block.
 *
 * <p>The requests of a connection start in order, off the event loop. A produce request does not wait for earlier
 * produce requests. In all other cases, a request starts after the earlier responses have been written.
 */
@FunctionalInterface
public interface KafkaHandler<T extends ApiMessage> {
    /** Returns the response. If the method throws or the stage fails, the client gets the API's error response. */
    CompletionStage<? extends ApiMessage> handle(T data, KafkaRequest request);
}
