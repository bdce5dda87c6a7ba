package io.millrace.broker.listener.grpc;

import akka.grpc.javadsl.Metadata;
import io.millrace.protocol.v1.CopierProgress;
import io.millrace.protocol.v1.DescribeStandbyRequest;
import io.millrace.protocol.v1.DescribeStandbyResponse;
import io.millrace.protocol.v1.ReportProgressResponse;
import io.millrace.protocol.v1.SealPartitionsRequest;
import io.millrace.protocol.v1.SealPartitionsResponse;
import io.millrace.protocol.v1.StandbyRole;
import io.millrace.protocol.v1.StandbyServicePowerApi;
import io.millrace.requests.standby.StandbyApi;
import java.util.concurrent.CompletionStage;

/** The gRPC codec for {@code standby.proto}. */
final class StandbyGrpcService implements StandbyServicePowerApi {
    private final StandbyApi api;

    StandbyGrpcService(StandbyApi api) {
        this.api = api;
    }

    @Override
    public CompletionStage<DescribeStandbyResponse> describeStandby(DescribeStandbyRequest request, Metadata metadata) {
        return api.describeStandby(request, CallContexts.of(metadata));
    }

    @Override
    public CompletionStage<StandbyRole> changeRole(StandbyRole request, Metadata metadata) {
        return api.changeRole(request, CallContexts.of(metadata));
    }

    @Override
    public CompletionStage<SealPartitionsResponse> sealPartitions(SealPartitionsRequest request, Metadata metadata) {
        return api.sealPartitions(request, CallContexts.of(metadata));
    }

    @Override
    public CompletionStage<ReportProgressResponse> reportProgress(CopierProgress request, Metadata metadata) {
        return api.reportProgress(request, CallContexts.of(metadata));
    }
}
