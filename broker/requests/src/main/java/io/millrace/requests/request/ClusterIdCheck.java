package io.millrace.requests.request;

import io.millrace.errors.ApiError;
import io.millrace.errors.ClusterError;
import io.millrace.requests.health.Readiness;
import java.util.List;
import java.util.Optional;

/** The check of the cluster id that a client expects, in a gRPC header. */
public final class ClusterIdCheck {
    /** The client's value is repeated in the error, which must fit into gRPC trailers. */
    private static final int ID_LENGTH_MAX = 64;

    private ClusterIdCheck() {}

    /**
     * Returns the error for the client, if any. A broker without a cluster rejects the client too, because it might
     * join a different cluster while a stream is open.
     *
     * @param own this broker's cluster id, which is empty until it has found its cluster
     */
    public static Optional<ApiError> rejection(String expected, Optional<String> own) {
        if (own.isEmpty()) {
            return Optional.of(new ClusterError.BrokerNotReady(List.of(Readiness.Condition.JOINED.missing())));
        }
        String shortened = expected.substring(0, Math.min(expected.length(), ID_LENGTH_MAX));
        return own.filter(id -> !id.equals(expected)).map(id -> new ClusterError.InconsistentClusterId(shortened, id));
    }
}
