package io.millrace.errors;

import com.fasterxml.jackson.annotation.JsonTypeInfo;
import com.fasterxml.jackson.databind.annotation.JsonTypeIdResolver;
import io.millrace.common.serialization.SerialName;
import io.millrace.common.serialization.SerialNameResolver;
import io.millrace.protocol.v1.Error;
import io.millrace.protocol.v1.ErrorReason;

/**
 * An error of the public API. Each case has the data that a caller needs to react, and defines its own status code,
 * reason, message and retry class, following the contract in {@code errors.proto}.
 *
 * <p>The cases are records, grouped by feature in the permitted interfaces.
 *
 * <p>Brokers send an error to each other under its {@link SerialName}, with its components by name.
 */
@JsonTypeInfo(use = JsonTypeInfo.Id.CUSTOM, property = "type")
@JsonTypeIdResolver(SerialNameResolver.class)
public sealed interface ApiError
        permits ClusterError,
                DeliveryError,
                GroupError,
                PartitionError,
                RecordError,
                RequestError,
                SecurityError,
                TopicError,
                TransactionError {

    /** Builds what the client receives. */
    ErrorDescription describe();

    /** Errors that one request can have for thousands of partitions override this, so that no text is built. */
    default ErrorReason reason() {
        return describe().reason();
    }

    /** Returns whether the same session may succeed later. */
    default boolean temporary() {
        return describe().retryClass().temporary();
    }

    /** Returns the form that is embedded in a response. */
    default Error toProto() {
        ErrorDescription description = describe();
        return Error.newBuilder()
                .setStatusCode(description.code().getNumber())
                .setReason(description.reason())
                .setMessage(description.message())
                .putAllMetadata(description.data())
                .setRetryDelayMillis((int) description.retryDelay().toMillis())
                .build();
    }

    default ApiException asException() {
        return new ApiException(this);
    }
}
