package io.millrace.broker.listener.grpc;

import static java.util.concurrent.CompletableFuture.completedFuture;
import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import akka.grpc.javadsl.MetadataBuilder;
import io.millrace.protocol.v1.ClusterServiceGrpc;
import io.millrace.protocol.v1.ClusterServicePowerApi;
import io.millrace.protocol.v1.GetHealthResponse;
import io.millrace.protocol.v1.GetMetadataRequest;
import io.millrace.protocol.v1.GetMetadataResponse;
import java.util.List;
import org.junit.jupiter.api.Test;

class GeneratedServicesTest {
    private static final GetMetadataResponse RESPONSE =
            GetMetadataResponse.newBuilder().setClusterId("east").build();
    private static final GrpcHandler METADATA =
            GrpcHandler.unary(ClusterServiceGrpc.getGetMetadataMethod(), (request, call) -> completedFuture(RESPONSE));
    private static final GrpcHandler HEALTH = GrpcHandler.unary(
            ClusterServiceGrpc.getGetHealthMethod(),
            (request, call) -> completedFuture(GetHealthResponse.getDefaultInstance()));

    @Test
    void aCallReachesTheHandlerOfItsRpc() {
        var service = GeneratedServices.implement(ClusterServicePowerApi.class, List.of(HEALTH, METADATA));

        assertThat(service.getMetadata(GetMetadataRequest.getDefaultInstance(), MetadataBuilder.empty()))
                .isCompletedWithValue(RESPONSE);
    }

    @Test
    void anRpcNeedsExactlyOneHandler() {
        assertThatThrownBy(() -> GeneratedServices.implement(ClusterServicePowerApi.class, List.of(METADATA)))
                .hasMessageContaining("getHealth has 0 handlers");
        assertThatThrownBy(() ->
                        GeneratedServices.implement(ClusterServicePowerApi.class, List.of(METADATA, HEALTH, HEALTH)))
                .hasMessageContaining("getHealth has 2 handlers");
    }
}
