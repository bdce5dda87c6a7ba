package io.millrace.broker.listener.grpc;

import akka.http.javadsl.model.HttpRequest;
import akka.http.javadsl.model.HttpResponse;
import akka.http.javadsl.model.headers.RawHeader;
import akka.japi.function.Function;
import io.millrace.errors.ApiError;
import io.millrace.protocol.ClusterIdHeader;
import io.millrace.protocol.v1.ClusterService;
import io.millrace.requests.request.ClusterIdCheck;
import java.util.Optional;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.CompletionStage;
import java.util.function.Supplier;

/** The broker's side of {@link ClusterIdHeader}: rejects calls for another cluster and labels the other responses. */
final class ClusterIdFilter {
    private static final String HEALTH_PATH = "/" + ClusterService.name + "/GetHealth";

    private final Supplier<Optional<String>> clusterId;

    /**
     * Creates a filter.
     *
     * @param clusterId supplies the cluster id, which is empty until this broker has found its cluster
     */
    ClusterIdFilter(Supplier<Optional<String>> clusterId) {
        this.clusterId = clusterId;
    }

    Function<HttpRequest, CompletionStage<HttpResponse>> around(
            Function<HttpRequest, CompletionStage<HttpResponse>> handler) {
        return request -> {
            Optional<ApiError> rejection = request.getHeader(ClusterIdHeader.NAME)
                    .flatMap(expected -> rejection(request, expected.value(), clusterId.get()));
            return rejection.isPresent()
                    ? CompletableFuture.failedFuture(rejection.get().asException())
                    : handler.apply(request).thenApply(this::label);
        };
    }

    private HttpResponse label(HttpResponse response) {
        return clusterId
                .get()
                .map(id -> response.addHeader(RawHeader.create(ClusterIdHeader.NAME, id)))
                .orElse(response);
    }

    /** Returns the error for a call, if any. A broker without a cluster still reports its health. */
    private static Optional<ApiError> rejection(HttpRequest request, String expected, Optional<String> own) {
        return own.isEmpty() && request.getUri().path().equals(HEALTH_PATH)
                ? Optional.empty()
                : ClusterIdCheck.rejection(expected, own);
    }
}
