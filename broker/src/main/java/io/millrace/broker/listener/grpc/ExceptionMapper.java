package io.millrace.broker.listener.grpc;

import akka.actor.ActorSystem;
import akka.grpc.GrpcServiceException;
import akka.grpc.Trailers;
import akka.http.scaladsl.model.http2.PeerClosedStreamException;
import akka.japi.Function;
import akka.stream.StreamTcpException;
import com.google.protobuf.InvalidProtocolBufferException;
import io.grpc.Status;
import io.millrace.broker.api.ApiError;
import io.millrace.broker.api.ApiException;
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
    ExceptionMapper(Consumer<String> errorListener) {
        this.errorListener = errorListener;
    }

    ApiError toApiError(Throwable thrown) {
        if (ApiException.unwrap(thrown) instanceof CancellationException) {
            return new ApiError
                    .RequestTimedOut(); // The caller is gone, so this error is neither delivered nor counted.
        }
        ApiError error = classify(thrown);
        errorListener.accept(GrpcErrors.describe(error).reason().name());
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

    static ApiError malformed(InvalidProtocolBufferException thrown) {
        return new ApiError.InvalidRequest("message", "is not a valid protobuf message: " + thrown.getMessage());
    }

    /** Returns the exception handler for the code that Akka gRPC generates. */
    Function<ActorSystem, Function<Throwable, Trailers>> handler() {
        return system -> this::trailersOf;
    }

    private Trailers trailersOf(Throwable thrown) {
        Throwable cause = ApiException.unwrap(thrown);
        if (cause instanceof GrpcServiceException grpc) {
            return new Trailers(
                    // Thrown by Akka gRPC for a malformed frame or an unknown encoding.
                    grpc.status(), grpc.metadata());
        }
        if (cause instanceof PeerClosedStreamException || cause instanceof StreamTcpException) {
            return new Trailers(
                    Status.CANCELLED); // The client disconnected or cancelled the call, which is not a broker error.
        }
        if (cause instanceof UnsupportedOperationException) {
            // The generated handler throws this for an unknown method.
            return new Trailers(Status.UNIMPLEMENTED.withDescription(cause.getMessage()));
        }
        return GrpcErrors.trailers(toApiError(cause));
    }
}
