package io.millrace.broker.listener.grpc;

import akka.grpc.javadsl.Metadata;
import io.millrace.protocol.v1.AdminServicePowerApi;
import io.millrace.protocol.v1.AlterBrokerConfigRequest;
import io.millrace.protocol.v1.AlterBrokerConfigResponse;
import io.millrace.protocol.v1.AlterTopicRequest;
import io.millrace.protocol.v1.AlterTopicResponse;
import io.millrace.protocol.v1.ChangeVoterRequest;
import io.millrace.protocol.v1.ChangeVoterResponse;
import io.millrace.protocol.v1.CheckBrokerStopRequest;
import io.millrace.protocol.v1.CheckBrokerStopResponse;
import io.millrace.protocol.v1.CreateTopicRequest;
import io.millrace.protocol.v1.CreateTopicResponse;
import io.millrace.protocol.v1.DeclareBrokerLostRequest;
import io.millrace.protocol.v1.DeclareBrokerLostResponse;
import io.millrace.protocol.v1.DeleteRecordsRequest;
import io.millrace.protocol.v1.DeleteRecordsResponse;
import io.millrace.protocol.v1.DeleteTopicRequest;
import io.millrace.protocol.v1.DeleteTopicResponse;
import io.millrace.protocol.v1.DescribeBrokerConfigRequest;
import io.millrace.protocol.v1.DescribeBrokerConfigResponse;
import io.millrace.protocol.v1.DescribeFeaturesRequest;
import io.millrace.protocol.v1.DescribeFeaturesResponse;
import io.millrace.protocol.v1.DescribeTopicRequest;
import io.millrace.protocol.v1.DescribeTopicResponse;
import io.millrace.protocol.v1.DrainBrokerRequest;
import io.millrace.protocol.v1.ListBrokersRequest;
import io.millrace.protocol.v1.ListBrokersResponse;
import io.millrace.protocol.v1.ListReassignmentsRequest;
import io.millrace.protocol.v1.ListReassignmentsResponse;
import io.millrace.protocol.v1.ListStalledWritesRequest;
import io.millrace.protocol.v1.ListStalledWritesResponse;
import io.millrace.protocol.v1.ListTopicsRequest;
import io.millrace.protocol.v1.ListTopicsResponse;
import io.millrace.protocol.v1.ListVotersRequest;
import io.millrace.protocol.v1.ListVotersResponse;
import io.millrace.protocol.v1.ReassignPartitionsRequest;
import io.millrace.protocol.v1.ReassignmentPlan;
import io.millrace.protocol.v1.RebalanceLeadersRequest;
import io.millrace.protocol.v1.RebalanceLeadersResponse;
import io.millrace.protocol.v1.RebalanceReplicasRequest;
import io.millrace.protocol.v1.RebalanceReplicasResponse;
import io.millrace.protocol.v1.RecoverPartitionsRequest;
import io.millrace.protocol.v1.RecoverPartitionsResponse;
import io.millrace.protocol.v1.RestoreTopicRequest;
import io.millrace.protocol.v1.RestoreTopicResponse;
import io.millrace.protocol.v1.SkipStalledWriteRequest;
import io.millrace.protocol.v1.SkipStalledWriteResponse;
import io.millrace.protocol.v1.TransferLeaderRequest;
import io.millrace.protocol.v1.TransferLeaderResponse;
import io.millrace.protocol.v1.UndrainBrokerRequest;
import io.millrace.protocol.v1.UndrainBrokerResponse;
import io.millrace.protocol.v1.UnregisterBrokerRequest;
import io.millrace.protocol.v1.UnregisterBrokerResponse;
import io.millrace.protocol.v1.UpgradeFeaturesRequest;
import io.millrace.protocol.v1.UpgradeFeaturesResponse;
import io.millrace.requests.admin.AdminApi;
import io.millrace.requests.admin.ClusterAdminApi;
import io.millrace.requests.admin.StalledWriteApi;
import io.millrace.requests.admin.StopCheckApi;
import io.millrace.requests.recovery.RecoveryApi;
import java.util.concurrent.CompletionStage;

/** The gRPC codec for {@link AdminApi} and {@link ClusterAdminApi}. */
final class AdminGrpcService implements AdminServicePowerApi {
    private final AdminApi api;
    private final ClusterAdminApi cluster;
    private final StopCheckApi stopCheck;
    private final RecoveryApi recovery;
    private final StalledWriteApi stalledWrites;

    AdminGrpcService(
            AdminApi api,
            ClusterAdminApi cluster,
            StopCheckApi stopCheck,
            RecoveryApi recovery,
            StalledWriteApi stalledWrites) {
        this.recovery = recovery;
        this.api = api;
        this.cluster = cluster;
        this.stopCheck = stopCheck;
        this.stalledWrites = stalledWrites;
    }

    @Override
    public CompletionStage<CreateTopicResponse> createTopic(CreateTopicRequest request, Metadata metadata) {
        return api.createTopic(request, CallContexts.of(metadata));
    }

    @Override
    public CompletionStage<RestoreTopicResponse> restoreTopic(RestoreTopicRequest request, Metadata metadata) {
        return api.restoreTopic(request, CallContexts.of(metadata));
    }

    @Override
    public CompletionStage<AlterTopicResponse> alterTopic(AlterTopicRequest request, Metadata metadata) {
        return api.alterTopic(request, CallContexts.of(metadata));
    }

    @Override
    public CompletionStage<DeleteTopicResponse> deleteTopic(DeleteTopicRequest request, Metadata metadata) {
        return api.deleteTopic(request, CallContexts.of(metadata));
    }

    @Override
    public CompletionStage<DeleteRecordsResponse> deleteRecords(DeleteRecordsRequest request, Metadata metadata) {
        return api.deleteRecords(request, CallContexts.of(metadata));
    }

    @Override
    public CompletionStage<ListTopicsResponse> listTopics(ListTopicsRequest request, Metadata metadata) {
        return api.listTopics(request, CallContexts.of(metadata));
    }

    @Override
    public CompletionStage<DescribeTopicResponse> describeTopic(DescribeTopicRequest request, Metadata metadata) {
        return api.describeTopic(request, CallContexts.of(metadata));
    }

    @Override
    public CompletionStage<ReassignmentPlan> reassignPartitions(ReassignPartitionsRequest request, Metadata metadata) {
        return cluster.reassignPartitions(request, CallContexts.of(metadata));
    }

    @Override
    public CompletionStage<RebalanceReplicasResponse> rebalanceReplicas(
            RebalanceReplicasRequest request, Metadata metadata) {
        return cluster.rebalanceReplicas(request, CallContexts.of(metadata));
    }

    @Override
    public CompletionStage<ListReassignmentsResponse> listReassignments(
            ListReassignmentsRequest request, Metadata metadata) {
        return cluster.listReassignments(request, CallContexts.of(metadata));
    }

    @Override
    public CompletionStage<ReassignmentPlan> drainBroker(DrainBrokerRequest request, Metadata metadata) {
        return cluster.drainBroker(request, CallContexts.of(metadata));
    }

    @Override
    public CompletionStage<UndrainBrokerResponse> undrainBroker(UndrainBrokerRequest request, Metadata metadata) {
        return cluster.undrainBroker(request, CallContexts.of(metadata));
    }

    @Override
    public CompletionStage<UnregisterBrokerResponse> unregisterBroker(
            UnregisterBrokerRequest request, Metadata metadata) {
        return cluster.unregisterBroker(request, CallContexts.of(metadata));
    }

    @Override
    public CompletionStage<AlterBrokerConfigResponse> alterBrokerConfig(
            AlterBrokerConfigRequest request, Metadata metadata) {
        return cluster.alterBrokerConfig(request, CallContexts.of(metadata));
    }

    @Override
    public CompletionStage<DescribeBrokerConfigResponse> describeBrokerConfig(
            DescribeBrokerConfigRequest request, Metadata metadata) {
        return cluster.describeBrokerConfig(request, CallContexts.of(metadata));
    }

    @Override
    public CompletionStage<CheckBrokerStopResponse> checkBrokerStop(CheckBrokerStopRequest request, Metadata metadata) {
        return stopCheck.checkBrokerStop(request, CallContexts.of(metadata));
    }

    @Override
    public CompletionStage<ListBrokersResponse> listBrokers(ListBrokersRequest request, Metadata metadata) {
        return cluster.listBrokers(request, CallContexts.of(metadata));
    }

    @Override
    public CompletionStage<DescribeFeaturesResponse> describeFeatures(
            DescribeFeaturesRequest request, Metadata metadata) {
        return cluster.describeFeatures(CallContexts.of(metadata));
    }

    @Override
    public CompletionStage<UpgradeFeaturesResponse> upgradeFeatures(UpgradeFeaturesRequest request, Metadata metadata) {
        return cluster.upgradeFeatures(request, CallContexts.of(metadata));
    }

    @Override
    public CompletionStage<ListVotersResponse> listVoters(ListVotersRequest request, Metadata metadata) {
        return cluster.listVoters(request, CallContexts.of(metadata));
    }

    @Override
    public CompletionStage<ChangeVoterResponse> addVoter(ChangeVoterRequest request, Metadata metadata) {
        return cluster.addVoter(request, CallContexts.of(metadata));
    }

    @Override
    public CompletionStage<ChangeVoterResponse> removeVoter(ChangeVoterRequest request, Metadata metadata) {
        return cluster.removeVoter(request, CallContexts.of(metadata));
    }

    @Override
    public CompletionStage<TransferLeaderResponse> transferLeader(TransferLeaderRequest request, Metadata metadata) {
        return cluster.transferLeader(request, CallContexts.of(metadata));
    }

    @Override
    public CompletionStage<RebalanceLeadersResponse> rebalanceLeaders(
            RebalanceLeadersRequest request, Metadata metadata) {
        return cluster.rebalanceLeaders(request, CallContexts.of(metadata));
    }

    @Override
    public CompletionStage<ListStalledWritesResponse> listStalledWrites(
            ListStalledWritesRequest request, Metadata metadata) {
        return stalledWrites.list(request, CallContexts.of(metadata));
    }

    @Override
    public CompletionStage<SkipStalledWriteResponse> skipStalledWrite(
            SkipStalledWriteRequest request, Metadata metadata) {
        return stalledWrites.skip(request, CallContexts.of(metadata));
    }

    @Override
    public CompletionStage<DeclareBrokerLostResponse> declareBrokerLost(
            DeclareBrokerLostRequest request, Metadata metadata) {
        return recovery.declareBrokerLost(request, CallContexts.of(metadata));
    }

    @Override
    public CompletionStage<RecoverPartitionsResponse> recoverPartitions(
            RecoverPartitionsRequest request, Metadata metadata) {
        return recovery.recoverPartitions(request, CallContexts.of(metadata));
    }
}
