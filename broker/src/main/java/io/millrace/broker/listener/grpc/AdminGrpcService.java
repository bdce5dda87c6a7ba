package io.millrace.broker.listener.grpc;

import akka.grpc.javadsl.Metadata;
import io.millrace.broker.api.ApiError;
import io.millrace.broker.cluster.controller.ControllerClient;
import io.millrace.broker.cluster.controller.LeaderTransferClient;
import io.millrace.broker.config.BrokerSettings;
import io.millrace.broker.config.ConfiguredValue;
import io.millrace.broker.config.LiveSettings;
import io.millrace.broker.routing.InspectionService;
import io.millrace.broker.routing.LeaderView;
import io.millrace.controller.api.ControllerCommand;
import io.millrace.controller.metadata.BrokerState;
import io.millrace.controller.metadata.ClusterMetadata;
import io.millrace.controller.metadata.TopicMetadata;
import io.millrace.partition.raft.routing.ReplicaId;
import io.millrace.partition.replica.api.PartitionStatus;
import io.millrace.protocol.TopicName;
import io.millrace.protocol.v1.AdminServicePowerApi;
import io.millrace.protocol.v1.AlterBrokerConfigRequest;
import io.millrace.protocol.v1.AlterBrokerConfigResponse;
import io.millrace.protocol.v1.AlterTopicRequest;
import io.millrace.protocol.v1.AlterTopicResponse;
import io.millrace.protocol.v1.ChangeVoterRequest;
import io.millrace.protocol.v1.ChangeVoterResponse;
import io.millrace.protocol.v1.CreateTopicRequest;
import io.millrace.protocol.v1.CreateTopicResponse;
import io.millrace.protocol.v1.DeleteTopicRequest;
import io.millrace.protocol.v1.DeleteTopicResponse;
import io.millrace.protocol.v1.DescribeBrokerConfigRequest;
import io.millrace.protocol.v1.DescribeBrokerConfigResponse;
import io.millrace.protocol.v1.DescribeTopicRequest;
import io.millrace.protocol.v1.DescribeTopicResponse;
import io.millrace.protocol.v1.DrainBrokerRequest;
import io.millrace.protocol.v1.LeaderLoad;
import io.millrace.protocol.v1.LeaderMove;
import io.millrace.protocol.v1.ListBrokersRequest;
import io.millrace.protocol.v1.ListBrokersResponse;
import io.millrace.protocol.v1.ListReassignmentsRequest;
import io.millrace.protocol.v1.ListReassignmentsResponse;
import io.millrace.protocol.v1.ListTopicsRequest;
import io.millrace.protocol.v1.ListTopicsResponse;
import io.millrace.protocol.v1.ListVotersRequest;
import io.millrace.protocol.v1.ListVotersResponse;
import io.millrace.protocol.v1.Partition;
import io.millrace.protocol.v1.PartitionReplicas;
import io.millrace.protocol.v1.PartitionState;
import io.millrace.protocol.v1.QuorumMember;
import io.millrace.protocol.v1.ReassignPartitionsRequest;
import io.millrace.protocol.v1.ReassignmentPlan;
import io.millrace.protocol.v1.RebalanceLeadersRequest;
import io.millrace.protocol.v1.RebalanceLeadersResponse;
import io.millrace.protocol.v1.RebalanceReplicasRequest;
import io.millrace.protocol.v1.RebalanceReplicasResponse;
import io.millrace.protocol.v1.Topic;
import io.millrace.protocol.v1.TransferLeaderRequest;
import io.millrace.protocol.v1.TransferLeaderResponse;
import io.millrace.protocol.v1.UndrainBrokerRequest;
import io.millrace.protocol.v1.UndrainBrokerResponse;
import io.millrace.protocol.v1.UnregisterBrokerRequest;
import io.millrace.protocol.v1.UnregisterBrokerResponse;
import java.time.Duration;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.CompletionStage;
import java.util.function.IntPredicate;

/** The gRPC service that administers topics, reassignments, leaders, brokers and voters. */
final class AdminGrpcService implements AdminServicePowerApi {
    private static final Duration TIMEOUT = Duration.ofSeconds(30);
    /** The limit on partitions per request, so that the change fits into one replicated metadata entry. */
    private static final int REASSIGNMENTS_MAX = 10_000;

    private static final Duration DESCRIBE_TIMEOUT_MAX = Duration.ofSeconds(3);

    private final TopicLookup topics;
    private final ControllerClient controllerClient;
    private final LeaderTransferClient leaderTransfers;
    private final LeaderView leaders;
    private final InspectionService inspection;
    private final RequestTimeouts timeouts;
    private final IntPredicate alive;

    private final LiveSettings settings;

    AdminGrpcService(
            TopicLookup topics,
            ControllerClient controllerClient,
            LeaderTransferClient leaderTransfers,
            LeaderView leaders,
            InspectionService inspection,
            RequestTimeouts timeouts,
            IntPredicate alive,
            LiveSettings settings) {
        this.settings = settings;
        this.alive = alive;

        this.topics = topics;
        this.controllerClient = controllerClient;
        this.leaderTransfers = leaderTransfers;
        this.leaders = leaders;
        this.inspection = inspection;
        this.timeouts = timeouts;
    }

    @Override
    public CompletionStage<CreateTopicResponse> createTopic(CreateTopicRequest request, Metadata metadata) {
        Optional<String> problem = TopicName.validationErrorForCreate(request.getName());
        if (problem.isPresent()) {
            throw new ApiError.InvalidTopicName(request.getName(), problem.get()).asException();
        }
        Duration timeout = timeout(metadata);
        return awaitLeaders(
                        timeout,
                        request.hasLeaderWaitMillis() ? millis(request.getLeaderWaitMillis()) : timeout,
                        controllerClient.create(
                                request.getName(),
                                request.getPartitions(),
                                request.getReplicationFactor(),
                                assignment(request.getAssignmentList()),
                                settings.get().topicDefaults().applyTo(request.getSettingsMap()),
                                timeout))
                .thenApply(topic ->
                        CreateTopicResponse.newBuilder().setTopic(topic).build());
    }

    @Override
    public CompletionStage<AlterTopicResponse> alterTopic(AlterTopicRequest request, Metadata metadata) {
        if (TopicName.isInternal(request.getName())) {
            throw new ApiError.InvalidRequest("name", "internal topics cannot be altered").asException();
        }
        Duration timeout = timeout(metadata);
        return awaitLeaders(
                        timeout,
                        request.hasLeaderWaitMillis() ? millis(request.getLeaderWaitMillis()) : timeout,
                        controllerClient.alter(
                                request.getName(),
                                request.getSettingsMap(),
                                request.getResetSettingsList(),
                                request.getPartitions(),
                                assignment(request.getAssignmentList()),
                                timeout))
                .thenApply(
                        topic -> AlterTopicResponse.newBuilder().setTopic(topic).build());
    }

    private static List<List<Integer>> assignment(List<PartitionReplicas> partitions) {
        return partitions.stream().map(PartitionReplicas::getBrokersList).toList();
    }

    private static Duration millis(int unsigned) {
        return Duration.ofMillis(Integer.toUnsignedLong(unsigned));
    }

    /** Returns the topic once all partitions have a leader, or when the request timeout or the leader wait expires. */
    private CompletionStage<Topic> awaitLeaders(
            Duration timeout, Duration leaderWait, CompletionStage<TopicMetadata> changed) {
        long deadline = System.nanoTime() + timeout.toNanos();
        return changed.thenCompose(topic -> {
            long remainingNanos = Math.max(0, deadline - System.nanoTime());
            return inspection
                    .awaitLeaders(topic, Duration.ofNanos(Math.min(remainingNanos, leaderWait.toNanos())))
                    .thenApply(inTime -> MetadataConversions.topic(topic, leaders));
        });
    }

    @Override
    public CompletionStage<DeleteTopicResponse> deleteTopic(DeleteTopicRequest request, Metadata metadata) {
        if (TopicName.isInternal(request.getName())) {
            throw new ApiError.InvalidRequest("name", "internal topics cannot be deleted").asException();
        }
        return controllerClient
                .delete(request.getName(), timeout(metadata))
                .thenApply(done -> DeleteTopicResponse.getDefaultInstance());
    }

    @Override
    public CompletionStage<ListTopicsResponse> listTopics(ListTopicsRequest request, Metadata metadata) {
        ListTopicsResponse.Builder response = ListTopicsResponse.newBuilder();
        topics.metadata().topics().values().stream()
                .filter(topic -> request.getIncludeInternal() || !TopicName.isInternal(topic.name()))
                .forEach(topic -> response.addTopics(MetadataConversions.topic(topic, leaders)));
        return CompletableFuture.completedFuture(response.build());
    }

    @Override
    public CompletionStage<DescribeTopicResponse> describeTopic(DescribeTopicRequest request, Metadata metadata) {
        TopicMetadata topic = topics.topic(request.getName());
        Duration timeout = timeout(metadata);
        Duration inspectionTimeout = timeout.compareTo(DESCRIBE_TIMEOUT_MAX) < 0 ? timeout : DESCRIBE_TIMEOUT_MAX;
        Topic described = MetadataConversions.topic(topic, leaders);
        List<ReplicaId> leaderReplicas = described.getPartitionsList().stream()
                .filter(Partition::hasLeader)
                .map(p -> new ReplicaId(topic.name(), topic.id(), p.getPartition(), p.getLeader()))
                .toList();
        return inspection.inspect(leaderReplicas, inspectionTimeout).thenApply(statuses -> {
            Map<Integer, PartitionStatus> byPartition = new HashMap<>();
            statuses.forEach(
                    (replica, reported) -> reported.ifPresent(status -> byPartition.put(replica.partition(), status)));
            DescribeTopicResponse.Builder response =
                    DescribeTopicResponse.newBuilder().setTopic(described);
            for (int i = 0; i < described.getPartitionsCount(); i++) {
                response.addPartitions(state(i, Optional.ofNullable(byPartition.get(i))));
            }
            return response.build();
        });
    }

    @Override
    public CompletionStage<ReassignmentPlan> reassignPartitions(ReassignPartitionsRequest request, Metadata metadata) {
        if (request.hasTopic()) {
            if (request.getPartitionsCount() > 0) {
                throw new ApiError.InvalidRequest("partitions", "cannot be combined with topic").asException();
            }
            return controllerClient
                    .setReplicationFactor(
                            request.getTopic().getTopic(),
                            request.getTopic().getReplicationFactor(),
                            request.getReplace(),
                            request.getDryRun(),
                            timeout(metadata))
                    .thenApply(ReassignmentConversions::plan);
        }
        if (request.getPartitionsCount() > REASSIGNMENTS_MAX) {
            throw new ApiError.InvalidRequest(
                            "partitions",
                            "must have at most " + REASSIGNMENTS_MAX + " entries; send the rest in a later request")
                    .asException();
        }
        List<ControllerCommand.Destination> destinations = request.getPartitionsList().stream()
                .map(to -> new ControllerCommand.Destination(to.getTopic(), to.getPartition(), to.getBrokersList()))
                .toList();
        return controllerClient
                .reassign(destinations, request.getReplace(), request.getDryRun(), timeout(metadata))
                .thenApply(ReassignmentConversions::plan);
    }

    @Override
    public CompletionStage<RebalanceReplicasResponse> rebalanceReplicas(
            RebalanceReplicasRequest request, Metadata metadata) {
        if (request.getStop() && request.getDryRun()) {
            throw new ApiError.InvalidRequest("stop", "cannot be combined with dry_run").asException();
        }
        ControllerCommand.RebalanceReplicas.Mode mode = request.getStop()
                ? ControllerCommand.RebalanceReplicas.Mode.STOP
                : request.getDryRun()
                        ? ControllerCommand.RebalanceReplicas.Mode.DRY_RUN
                        : ControllerCommand.RebalanceReplicas.Mode.START;
        return controllerClient.rebalanceReplicas(mode, timeout(metadata)).thenApply(ReassignmentConversions::balance);
    }

    @Override
    public CompletionStage<ListReassignmentsResponse> listReassignments(
            ListReassignmentsRequest request, Metadata metadata) {
        return CompletableFuture.completedFuture(ReassignmentConversions.reassignments(topics.metadata(), leaders));
    }

    @Override
    public CompletionStage<ReassignmentPlan> drainBroker(DrainBrokerRequest request, Metadata metadata) {
        return controllerClient
                .setState(request.getBrokerId(), BrokerState.DRAINING, request.getDryRun(), timeout(metadata))
                .thenApply(ReassignmentConversions::plan);
    }

    @Override
    public CompletionStage<UndrainBrokerResponse> undrainBroker(UndrainBrokerRequest request, Metadata metadata) {
        return controllerClient
                .setState(request.getBrokerId(), BrokerState.ACTIVE, false, timeout(metadata))
                .thenApply(done -> UndrainBrokerResponse.getDefaultInstance());
    }

    @Override
    public CompletionStage<UnregisterBrokerResponse> unregisterBroker(
            UnregisterBrokerRequest request, Metadata metadata) {
        return controllerClient
                .unregister(request.getBrokerId(), timeout(metadata))
                .thenApply(done -> UnregisterBrokerResponse.getDefaultInstance());
    }

    @Override
    public CompletionStage<AlterBrokerConfigResponse> alterBrokerConfig(
            AlterBrokerConfigRequest request, Metadata metadata) {
        return controllerClient
                .alterBrokerSettings(
                        ConfigConversions.broker(request),
                        ConfigConversions.settings(request),
                        ConfigConversions.reset(request),
                        timeout(metadata))
                .thenApply(changed -> AlterBrokerConfigResponse.newBuilder()
                        .setChanged(changed)
                        .build());
    }

    @Override
    public CompletionStage<DescribeBrokerConfigResponse> describeBrokerConfig(
            DescribeBrokerConfigRequest request, Metadata metadata) {
        BrokerSettings now = settings.get();
        return CompletableFuture.completedFuture(ConfigConversions.describe(
                now.brokerId(),
                ConfiguredValue.allOf(now.akka()),
                topics.metadata().brokerSettings()));
    }

    @Override
    public CompletionStage<ListBrokersResponse> listBrokers(ListBrokersRequest request, Metadata metadata) {
        return CompletableFuture.completedFuture(ReassignmentConversions.brokers(topics.metadata(), leaders, alive));
    }

    @Override
    public CompletionStage<ListVotersResponse> listVoters(ListVotersRequest request, Metadata metadata) {
        ClusterMetadata known = topics.metadata();
        ListVotersResponse.Builder response = ListVotersResponse.newBuilder();
        known.quorum().roles().forEach((broker, role) -> response.addMembersBuilder()
                .setBrokerId(broker)
                .setRole(QuorumMember.Role.valueOf(role.name()))
                .setAlive(alive.test(broker)));
        return CompletableFuture.completedFuture(
                response.setQuorumSize(settings.get().reassignments().quorumSize())
                        .build());
    }

    @Override
    public CompletionStage<ChangeVoterResponse> addVoter(ChangeVoterRequest request, Metadata metadata) {
        return setVoter(request.getBrokerId(), true, metadata);
    }

    @Override
    public CompletionStage<ChangeVoterResponse> removeVoter(ChangeVoterRequest request, Metadata metadata) {
        return setVoter(request.getBrokerId(), false, metadata);
    }

    private CompletionStage<ChangeVoterResponse> setVoter(int broker, boolean voter, Metadata metadata) {
        return controllerClient
                .setVoter(broker, voter, timeout(metadata))
                .thenApply(changed -> ChangeVoterResponse.newBuilder()
                        .setChanged(changed)
                        .addAllTargetVoters(topics.metadata().quorum().target())
                        .build());
    }

    private static PartitionState state(int partition, Optional<PartitionStatus> leader) {
        PartitionState.Builder state = PartitionState.newBuilder().setPartition(partition);
        leader.ifPresent(status -> {
            state.setLogStartOffset(status.logStartOffset())
                    .setHighWatermark(status.highWatermark())
                    .setSizeBytes(status.sizeBytes())
                    .addInSyncReplicas(status.brokerId());
            status.peers().stream()
                    .filter(peer -> peer.matchIndex() >= status.commitIndex())
                    .forEach(peer -> state.addInSyncReplicas(peer.brokerId()));
        });
        return state.build();
    }

    @Override
    public CompletionStage<TransferLeaderResponse> transferLeader(TransferLeaderRequest request, Metadata metadata) {
        return leaderTransfers
                .transfer(request.getTopic(), request.getPartition(), request.getBrokerId(), timeout(metadata))
                .thenApply(done -> TransferLeaderResponse.getDefaultInstance());
    }

    @Override
    public CompletionStage<RebalanceLeadersResponse> rebalanceLeaders(
            RebalanceLeadersRequest request, Metadata metadata) {
        return leaderTransfers.rebalance(request.getDryRun(), timeout(metadata)).thenApply(plan -> {
            RebalanceLeadersResponse.Builder response = RebalanceLeadersResponse.newBuilder();
            plan.moves()
                    .forEach(move -> response.addMoves(LeaderMove.newBuilder()
                            .setTopic(move.topic())
                            .setPartition(move.partition())
                            .setFrom(move.from())
                            .setTo(move.to())
                            .setReason(move.reason())));
            plan.loadBefore()
                    .forEach((broker, carried) -> response.addBrokers(LeaderLoad.newBuilder()
                            .setBrokerId(broker)
                            .setBefore(carried)
                            .setAfter(plan.loadAfter().getOrDefault(broker, carried))));
            return response.build();
        });
    }

    private Duration timeout(Metadata metadata) {
        return Duration.ofMillis(timeouts.timeoutMillis(metadata, TIMEOUT));
    }
}
