package io.millrace.requests.request;

import com.google.protobuf.InvalidProtocolBufferException;
import io.millrace.errors.ApiError;
import io.millrace.errors.ApiException;
import io.millrace.errors.RequestError;
import java.io.IOException;
import java.time.Duration;
import java.util.HashMap;
import java.util.Map;
import java.util.concurrent.CancellationException;
import java.util.concurrent.ThreadLocalRandom;
import java.util.function.Consumer;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * The mapping from exceptions to API errors. An {@link ApiError} is passed through. Any other exception is logged, and
 * reported with an incident id.
 */
public final class ExceptionMapper {
    private static final Logger LOG = LoggerFactory.getLogger(ExceptionMapper.class);

    private static final Duration REPEAT_INTERVAL = Duration.ofMinutes(1);

    private record Incident(String id, long loggedNanos) {}

    private final Consumer<String> errorListener;

    /** The incidents by exception class and code location, so their number does not depend on clients. */
    private final Map<String, Incident> recentIncidents = new HashMap<>();

    /**
     * Creates a mapper.
     *
     * @param errorListener receives the reason of each error that is returned to a client
     */
    public ExceptionMapper(Consumer<String> errorListener) {
        this.errorListener = errorListener;
    }

    /**
     * Returns the error for the client, and reports its reason to the error listener. A malformed protobuf message
     * becomes {@code INVALID_REQUEST}, and an unexpected exception becomes {@code INTERNAL_ERROR}. A cancellation
     * becomes {@code REQUEST_TIMED_OUT}, and is not reported.
     */
    public ApiError toApiError(Throwable thrown) {
        if (ApiException.unwrap(thrown) instanceof CancellationException) {
            return new RequestError
                    .RequestTimedOut(); // The caller is gone, so this error is neither delivered nor counted.
        }
        ApiError error = classify(thrown);
        errorListener.accept(error.reason().name());
        return error;
    }

    private ApiError classify(Throwable thrown) {
        Throwable cause = ApiException.unwrap(thrown);
        if (cause instanceof ApiException expected) {
            return expected.error();
        }
        if (cause instanceof InvalidProtocolBufferException malformed) {
            return malformed(malformed);
        }
        return new RequestError.InternalServerError(incidentOf(cause));
    }

    /**
     * Logs an unexpected exception and returns its incident id. A client may be able to cause it at will, so
     * repetitions share one log entry and its id for some time.
     */
    private synchronized String incidentOf(Throwable cause) {
        long now = System.nanoTime();
        recentIncidents.values().removeIf(incident -> now - incident.loggedNanos() > REPEAT_INTERVAL.toNanos());
        StackTraceElement[] stack = cause.getStackTrace();
        String origin = cause.getClass().getName() + (stack.length == 0 ? "" : " at " + stack[0]);
        Incident incident = recentIncidents.get(origin);
        if (incident == null) {
            incident = new Incident(Long.toHexString(ThreadLocalRandom.current().nextLong()), now);
            recentIncidents.put(origin, incident);
            LOG.error("Incident {}", incident.id(), cause);
        }
        return incident.id();
    }

    /** Returns the {@code INVALID_REQUEST} error for a request that cannot be parsed. */
    public static ApiError malformed(IOException thrown) {
        return new RequestError.InvalidRequest("message", "is not a valid protobuf message: " + thrown.getMessage());
    }
}
