package io.millrace.client.internal.producer;

import io.millrace.client.producer.ProducerInterceptor;
import io.millrace.client.producer.ProducerRecord;
import io.millrace.client.producer.SendCallback;
import java.util.List;

/** A producer's interceptors, which run in their configured order. */
final class InterceptorChain {
    private final List<ProducerInterceptor> interceptors;

    InterceptorChain(List<ProducerInterceptor> interceptors) {
        this.interceptors = interceptors;
    }

    ProducerRecord beforeSend(ProducerRecord record) {
        ProducerRecord result = record;
        for (ProducerInterceptor interceptor : interceptors) {
            result = interceptor.onSend(result);
        }
        return result;
    }

    /** Returns a callback that notifies the interceptors and then the given callback. */
    SendCallback wrap(ProducerRecord record, SendCallback callback) {
        if (interceptors.isEmpty()) {
            return callback;
        }
        return (metadata, failure) -> {
            for (ProducerInterceptor interceptor : interceptors) {
                CallbackInvocation.run(
                        (written, error) -> interceptor.onAcknowledgement(record, written, error), metadata, failure);
            }
            callback.onCompletion(metadata, failure);
        };
    }
}
