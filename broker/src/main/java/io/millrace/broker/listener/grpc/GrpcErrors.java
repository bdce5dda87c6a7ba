package io.millrace.broker.listener.grpc;

import akka.actor.ActorSystem;
import akka.grpc.GrpcServiceException;
import akka.grpc.Trailers;
import akka.grpc.javadsl.MetadataBuilder;
import akka.japi.Function;
import akka.util.ByteString;
import com.google.protobuf.Any;
import com.google.rpc.ErrorInfo;
import com.google.rpc.RetryInfo;
import io.grpc.Status;
import io.millrace.errors.ApiError;
import io.millrace.errors.ApiException;
import io.millrace.errors.ErrorDescription;
import io.millrace.errors.RecordError;
import io.millrace.requests.request.ExceptionMapper;
import java.time.Duration;
import java.util.concurrent.CancellationException;

/** The conversion of errors to the status and trailers of a gRPC call. */
final class GrpcErrors {
    static final String DOMAIN = "millrace";
    static final String DETAILS_TRAILER = "grpc-status-details-bin";
    /** Repeats the reason of the details, for clients that cannot easily decode them. */
    static final String REASON_TRAILER = "millrace-error-reason";

    private GrpcErrors() {}

    /** Returns the exception handler for the code that Akka gRPC generates. */
    static Function<ActorSystem, Function<Throwable, Trailers>> handler(ExceptionMapper mapper) {
        return system -> thrown -> trailersOf(thrown, mapper);
    }

    static Trailers trailersOf(Throwable thrown, ExceptionMapper mapper) {
        Throwable cause = ApiException.unwrap(thrown);
        if (cause instanceof GrpcServiceException grpc) {
            return new Trailers(grpc.status(), grpc.metadata()); // a status that a standard service prescribes
        }
        if (cause instanceof CancellationException) {
            return new Trailers(Status.CANCELLED); // the client has cancelled the call or disconnected
        }
        return trailers(mapper.toApiError(cause));
    }

    /** Converts an error to the trailers that end a call. */
    static Trailers trailers(ApiError apiError) {
        ErrorDescription description = apiError.describe();
        com.google.rpc.Status.Builder details = com.google.rpc.Status.newBuilder()
                .setCode(description.code().getNumber())
                .setMessage(description.message())
                .addDetails(Any.pack(ErrorInfo.newBuilder()
                        .setDomain(DOMAIN)
                        .setReason(description.reason().name())
                        .putAllMetadata(description.data())
                        .build()));
        if (!description.retryDelay().isZero()) {
            details.addDetails(Any.pack(RetryInfo.newBuilder()
                    .setRetryDelay(toProto(description.retryDelay()))
                    .build()));
        }
        if (apiError instanceof RecordError.MessagesRejected rejected) {
            details.addDetails(Any.pack(rejected.rejections()));
        }
        return new Trailers(
                Status.fromCodeValue(description.code().getNumber()).withDescription(description.message()),
                new MetadataBuilder()
                        .addText(REASON_TRAILER, description.reason().name())
                        .addBinary(
                                DETAILS_TRAILER,
                                ByteString.fromArrayUnsafe(details.build().toByteArray()))
                        .build());
    }

    private static com.google.protobuf.Duration toProto(Duration duration) {
        return com.google.protobuf.Duration.newBuilder()
                .setSeconds(duration.toSeconds())
                .setNanos(duration.toNanosPart())
                .build();
    }
}
