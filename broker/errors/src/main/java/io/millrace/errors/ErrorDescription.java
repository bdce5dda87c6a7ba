package io.millrace.errors;

import static io.millrace.common.net.ClientText.escape;

import com.google.rpc.Code;
import io.millrace.protocol.v1.ErrorReason;
import java.time.Duration;
import java.util.LinkedHashMap;
import java.util.Map;

/** An {@link ApiError} as a client receives it. All text is truncated and escaped. */
public record ErrorDescription(
        Code code, ErrorReason reason, String message, Map<String, String> data, RetryClass retryClass) {
    /** The limit on a message or a data value, which may quote any text of the request. */
    private static final int TEXT_LENGTH_MAX = 1_000;

    static ErrorDescription error(Code code, ErrorReason reason, String message) {
        return new ErrorDescription(code, reason, "", Map.of(), RetryClass.NEVER).withMessage(message);
    }

    static String quote(String clientText) {
        return "'" + escape(clientText) + "'";
    }

    static String name(String topic, int partition) {
        return escape(topic) + "-" + partition;
    }

    /** Returns the suggested delay, or zero if the request should not be retried unchanged. */
    public Duration retryDelay() {
        return retryClass.delay();
    }

    ErrorDescription withMessage(String text) {
        return new ErrorDescription(code, reason, escape(text, TEXT_LENGTH_MAX), data, retryClass);
    }

    ErrorDescription with(String key, Object value) {
        Map<String, String> more = new LinkedHashMap<>(data);
        more.put(key, escape(value.toString(), TEXT_LENGTH_MAX));
        return new ErrorDescription(code, reason, message, more, retryClass);
    }

    ErrorDescription withPartition(String topic, int partition) {
        return with("topic", escape(topic)).with("partition", partition);
    }

    ErrorDescription retry(RetryClass retry) {
        return new ErrorDescription(code, reason, message, data, retry);
    }
}
