package io.millrace.broker.api.request;

import com.google.protobuf.InvalidProtocolBufferException;
import io.millrace.broker.error.ApiError;
import io.millrace.broker.error.ApiException;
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

    private final Consumer<String> errorListener;

    /**
     * Creates a mapper.
     *
     * @param errorListener receives the reason of each error that is returned to a client
     */
    public ExceptionMapper(Consumer<String> errorListener) {
        this.errorListener = errorListener;
    }

    public ApiError toApiError(Throwable thrown) {
        if (ApiException.unwrap(thrown) instanceof CancellationException) {
            return new ApiError
                    .RequestTimedOut(); // The caller is gone, so this error is neither delivered nor counted.
        }
        ApiError error = classify(thrown);
        errorListener.accept(ErrorDescriptions.describe(error).reason().name());
        return error;
    }

    private static ApiError classify(Throwable thrown) {
        Throwable cause = ApiException.unwrap(thrown);
        if (cause instanceof ApiException expected) {
            return expected.error();
        }
        if (cause instanceof InvalidProtocolBufferException malformed) {
            return malformed(malformed);
        }
        String incident = Long.toHexString(ThreadLocalRandom.current().nextLong());
        LOG.error("Incident {}", incident, cause);
        return new ApiError.InternalServerError(incident);
    }

    public static ApiError malformed(InvalidProtocolBufferException thrown) {
        return new ApiError.InvalidRequest("message", "is not a valid protobuf message: " + thrown.getMessage());
    }
}
