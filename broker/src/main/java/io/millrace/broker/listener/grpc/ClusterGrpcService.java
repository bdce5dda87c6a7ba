package io.millrace.broker.listener.grpc;

import akka.grpc.javadsl.Metadata;
import io.millrace.protocol.v1.ClusterServicePowerApi;
import io.millrace.protocol.v1.GetHealthRequest;
import io.millrace.protocol.v1.GetHealthResponse;
import io.millrace.protocol.v1.GetMetadataRequest;
import io.millrace.protocol.v1.GetMetadataResponse;
import io.millrace.requests.admin.ClusterApi;
import java.util.concurrent.CompletionStage;

/** The gRPC codec for {@link ClusterApi}. */
final class ClusterGrpcService implements ClusterServicePowerApi {
    private final ClusterApi api;

    ClusterGrpcService(ClusterApi api) {
        this.api = api;
    }

    @Override
    public CompletionStage<GetMetadataResponse> getMetadata(GetMetadataRequest request, Metadata metadata) {
        return api.getMetadata(request, CallContexts.of(metadata));
    }

    @Override
    public CompletionStage<GetHealthResponse> getHealth(GetHealthRequest request, Metadata metadata) {
        return api.getHealth(request, CallContexts.of(metadata));
    }
}
