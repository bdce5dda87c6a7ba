package io.millrace.broker.grpc;

import akka.actor.ActorSystem;
import akka.grpc.GrpcServiceException;
import akka.grpc.Trailers;
import akka.http.scaladsl.model.http2.PeerClosedStreamException;
import akka.japi.Function;
import akka.stream.StreamTcpException;
import com.google.protobuf.InvalidProtocolBufferException;
import io.grpc.Status;
import io.millrace.broker.Failure;
import io.millrace.broker.FailureException;
import java.util.concurrent.CancellationException;
import java.util.concurrent.ThreadLocalRandom;
import java.util.function.Consumer;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * The mapping from exceptions to API errors. An {@link Failure} is passed through. Any other exception is logged, and
 * reported with an incident id.
 */
public final class Faults {
    private static final Logger LOG = LoggerFactory.getLogger(Faults.class);

    private final Consumer<String> told;

    /**
     * Creates a mapper.
     *
     * @param errorListener receives the reason of each error that is returned to a client
     */
    Faults(Consumer<String> told) {
        this.told = told;
    }

    Failure failureOf(Throwable thrown) {
        if (FailureException.unwrap(thrown) instanceof CancellationException) {
            return new Failure.DeadlinePassed(); // The caller is gone, so this error is neither delivered nor counted.
        }
        Failure failure = recognized(thrown);
        told.accept(Statuses.tell(failure).reason().name());
        return failure;
    }

    private static Failure recognized(Throwable thrown) {
        Throwable cause = FailureException.unwrap(thrown);
        if (cause instanceof FailureException expected) {
            return expected.failure();
        }
        if (cause instanceof InvalidProtocolBufferException malformed) {
            return malformed(malformed);
        }
        String incident = Long.toHexString(ThreadLocalRandom.current().nextLong());
        LOG.error("Incident {}", incident, cause);
        return new Failure.InternalFault(incident);
    }

    static Failure malformed(InvalidProtocolBufferException thrown) {
        return new Failure.InvalidRequest("message", "is not a valid protobuf message: " + thrown.getMessage());
    }

    /** Returns the exception handler for the code that Akka gRPC generates. */
    Function<ActorSystem, Function<Throwable, Trailers>> handler() {
        return system -> this::trailersOf;
    }

    private Trailers trailersOf(Throwable thrown) {
        Throwable cause = FailureException.unwrap(thrown);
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
        return Statuses.trailers(failureOf(cause));
    }
}
