package io.millrace.broker.api.admin;

import io.millrace.broker.api.metadata.MetadataConversions;
import io.millrace.broker.api.metadata.TopicLookup;
import io.millrace.broker.api.request.AccessControl;
import io.millrace.broker.api.request.RequestContext;
import io.millrace.broker.api.request.RequestTimeouts;
import io.millrace.broker.cluster.controller.ControllerClient;
import io.millrace.broker.cluster.controller.LeaderTransferClient;
import io.millrace.broker.config.BrokerSettings;
import io.millrace.broker.config.ConfiguredValue;
import io.millrace.broker.config.LiveSettings;
import io.millrace.broker.error.ApiError;
import io.millrace.broker.routing.InspectionService;
import io.millrace.broker.routing.LeaderView;
import io.millrace.controller.api.ControllerCommand;
import io.millrace.controller.metadata.BrokerState;
import io.millrace.controller.metadata.ClusterMetadata;
import io.millrace.controller.metadata.TopicMetadata;
import io.millrace.partition.raft.routing.ReplicaId;
import io.millrace.partition.replica.api.PartitionStatus;
import io.millrace.protocol.TopicName;
import io.millrace.protocol.security.Operation;
import io.millrace.protocol.security.Resource;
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
import java.util.function.Supplier;

/** The operations that administer topics, reassignments, leaders, brokers and voters. */
public final class AdminApi {
    private static final Duration TIMEOUT = Duration.ofSeconds(30);
    /** The limit on partitions per request, so that the change fits into one replicated metadata entry. */
    private static final int REASSIGNMENTS_MAX = 10_000;

    private static final Duration DESCRIBE_TIMEOUT_MAX = Duration.ofSeconds(3);

    private final AccessControl access;
    private final TopicLookup topics;
    private final ControllerClient controllerClient;
    private final LeaderTransferClient leaderTransfers;
    private final LeaderView leaders;
    private final InspectionService inspection;
    private final RequestTimeouts timeouts;
    private final IntPredicate alive;

    private final LiveSettings settings;

    public AdminApi(
            AccessControl access,
            TopicLookup topics,
            ControllerClient controllerClient,
            LeaderTransferClient leaderTransfers,
            LeaderView leaders,
            InspectionService inspection,
            RequestTimeouts timeouts,
            IntPredicate alive,
            LiveSettings settings) {
        this.access = access;
        this.settings = settings;
        this.alive = alive;

        this.topics = topics;
        this.controllerClient = controllerClient;
        this.leaderTransfers = leaderTransfers;
        this.leaders = leaders;
        this.inspection = inspection;
        this.timeouts = timeouts;
    }

    public CompletionStage<CreateTopicResponse> createTopic(CreateTopicRequest request, RequestContext context) {
        return access.change(
                context,
                Operation.CREATE,
                Resource.topic(request.getName()),
                "create-topic",
                AuditDetails.of(request),
                () -> create(request, context));
    }

    private CompletionStage<CreateTopicResponse> create(CreateTopicRequest request, RequestContext context) {
        Optional<String> problem = TopicName.validationErrorForCreate(request.getName());
        if (problem.isPresent()) {
            throw new ApiError.InvalidTopicName(request.getName(), problem.get()).asException();
        }
        Duration timeout = timeout(context);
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

    public CompletionStage<AlterTopicResponse> alterTopic(AlterTopicRequest request, RequestContext context) {
        Resource topic = Resource.topic(request.getName());
        boolean altersSettings = request.getSettingsCount() > 0 || request.getResetSettingsCount() > 0;
        if (altersSettings) {
            access.require(context, Operation.ALTER_CONFIGS, topic);
        }
        if (!altersSettings || request.getPartitions() != 0 || request.getAssignmentCount() > 0) {
            access.require(context, Operation.ALTER, topic);
        }
        return access.audited(context, topic, "alter-topic", AuditDetails.of(request), () -> alter(request, context));
    }

    private CompletionStage<AlterTopicResponse> alter(AlterTopicRequest request, RequestContext context) {
        if (TopicName.isInternal(request.getName())) {
            throw new ApiError.InvalidRequest("name", "internal topics cannot be altered").asException();
        }
        Duration timeout = timeout(context);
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

    public CompletionStage<DeleteTopicResponse> deleteTopic(DeleteTopicRequest request, RequestContext context) {
        Resource topic = Resource.topic(request.getName());
        return access.change(
                context, Operation.DELETE, topic, "delete-topic", Map.of(), () -> delete(request, context));
    }

    private CompletionStage<DeleteTopicResponse> delete(DeleteTopicRequest request, RequestContext context) {
        if (TopicName.isInternal(request.getName())) {
            throw new ApiError.InvalidRequest("name", "internal topics cannot be deleted").asException();
        }
        return controllerClient
                .delete(request.getName(), timeout(context))
                .thenApply(done -> DeleteTopicResponse.getDefaultInstance());
    }

    public CompletionStage<ListTopicsResponse> listTopics(ListTopicsRequest request, RequestContext context) {
        ListTopicsResponse.Builder response = ListTopicsResponse.newBuilder();
        topics.metadata().topics().values().stream()
                .filter(topic -> request.getIncludeInternal() || !TopicName.isInternal(topic.name()))
                .filter(topic -> access.allows(context, Operation.DESCRIBE, Resource.topic(topic.name())))
                .forEach(topic -> response.addTopics(MetadataConversions.topic(topic, leaders)));
        return CompletableFuture.completedFuture(response.build());
    }

    public CompletionStage<DescribeTopicResponse> describeTopic(DescribeTopicRequest request, RequestContext context) {
        access.require(context, Operation.DESCRIBE, Resource.topic(request.getName()));
        TopicMetadata topic = topics.topic(request.getName());
        Duration timeout = timeout(context);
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

    public CompletionStage<ReassignmentPlan> reassignPartitions(
            ReassignPartitionsRequest request, RequestContext context) {
        return alterCluster(
                context,
                "reassign-partitions",
                AuditDetails.of(request),
                request.getDryRun(),
                () -> reassign(request, context));
    }

    private CompletionStage<ReassignmentPlan> reassign(ReassignPartitionsRequest request, RequestContext context) {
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
                            timeout(context))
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
                .reassign(destinations, request.getReplace(), request.getDryRun(), timeout(context))
                .thenApply(ReassignmentConversions::plan);
    }

    public CompletionStage<RebalanceReplicasResponse> rebalanceReplicas(
            RebalanceReplicasRequest request, RequestContext context) {
        return alterCluster(
                context,
                "rebalance-replicas",
                Map.of("stop", request.getStop()),
                request.getDryRun(),
                () -> balanceReplicas(request, context));
    }

    private CompletionStage<RebalanceReplicasResponse> balanceReplicas(
            RebalanceReplicasRequest request, RequestContext context) {
        if (request.getStop() && request.getDryRun()) {
            throw new ApiError.InvalidRequest("stop", "cannot be combined with dry_run").asException();
        }
        ControllerCommand.RebalanceReplicas.Mode mode = request.getStop()
                ? ControllerCommand.RebalanceReplicas.Mode.STOP
                : request.getDryRun()
                        ? ControllerCommand.RebalanceReplicas.Mode.DRY_RUN
                        : ControllerCommand.RebalanceReplicas.Mode.START;
        return controllerClient.rebalanceReplicas(mode, timeout(context)).thenApply(ReassignmentConversions::balance);
    }

    public CompletionStage<ListReassignmentsResponse> listReassignments(
            ListReassignmentsRequest request, RequestContext context) {
        access.require(context, Operation.DESCRIBE, Resource.CLUSTER);
        return CompletableFuture.completedFuture(
                ReassignmentConversions.reassignments(topics.metadata(), leaders, access.visibleTopics(context)));
    }

    public CompletionStage<ReassignmentPlan> drainBroker(DrainBrokerRequest request, RequestContext context) {
        return alterCluster(
                context,
                "drain-broker",
                Map.of("brokerId", request.getBrokerId()),
                request.getDryRun(),
                () -> controllerClient
                        .setState(request.getBrokerId(), BrokerState.DRAINING, request.getDryRun(), timeout(context))
                        .thenApply(ReassignmentConversions::plan));
    }

    public CompletionStage<UndrainBrokerResponse> undrainBroker(UndrainBrokerRequest request, RequestContext context) {
        return alterCluster(
                context, "undrain-broker", Map.of("brokerId", request.getBrokerId()), false, () -> controllerClient
                        .setState(request.getBrokerId(), BrokerState.ACTIVE, false, timeout(context))
                        .thenApply(done -> UndrainBrokerResponse.getDefaultInstance()));
    }

    public CompletionStage<UnregisterBrokerResponse> unregisterBroker(
            UnregisterBrokerRequest request, RequestContext context) {
        return alterCluster(
                context, "unregister-broker", Map.of("brokerId", request.getBrokerId()), false, () -> controllerClient
                        .unregister(request.getBrokerId(), timeout(context))
                        .thenApply(done -> UnregisterBrokerResponse.getDefaultInstance()));
    }

    public CompletionStage<AlterBrokerConfigResponse> alterBrokerConfig(
            AlterBrokerConfigRequest request, RequestContext context) {
        return access.change(
                context,
                Operation.ALTER_CONFIGS,
                Resource.CLUSTER,
                "alter-broker-config",
                AuditDetails.of(request),
                () -> controllerClient
                        .alterBrokerSettings(
                                ConfigConversions.broker(request),
                                ConfigConversions.settings(request),
                                ConfigConversions.reset(request),
                                timeout(context))
                        .thenApply(changed -> AlterBrokerConfigResponse.newBuilder()
                                .setChanged(changed)
                                .build()));
    }

    public CompletionStage<DescribeBrokerConfigResponse> describeBrokerConfig(
            DescribeBrokerConfigRequest request, RequestContext context) {
        access.require(context, Operation.DESCRIBE_CONFIGS, Resource.CLUSTER);
        BrokerSettings now = settings.get();
        return CompletableFuture.completedFuture(ConfigConversions.describe(
                now.brokerId(),
                ConfiguredValue.allOf(now.akka()),
                topics.metadata().brokerSettings()));
    }

    public CompletionStage<ListBrokersResponse> listBrokers(ListBrokersRequest request, RequestContext context) {
        access.require(context, Operation.DESCRIBE, Resource.CLUSTER);
        return CompletableFuture.completedFuture(
                ReassignmentConversions.brokers(topics.metadata(), leaders, alive, access.visibleTopics(context)));
    }

    public CompletionStage<ListVotersResponse> listVoters(ListVotersRequest request, RequestContext context) {
        access.require(context, Operation.DESCRIBE, Resource.CLUSTER);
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

    public CompletionStage<ChangeVoterResponse> addVoter(ChangeVoterRequest request, RequestContext context) {
        return alterCluster(
                context,
                "add-voter",
                Map.of("brokerId", request.getBrokerId()),
                false,
                () -> setVoter(request.getBrokerId(), true, context));
    }

    public CompletionStage<ChangeVoterResponse> removeVoter(ChangeVoterRequest request, RequestContext context) {
        return alterCluster(
                context,
                "remove-voter",
                Map.of("brokerId", request.getBrokerId()),
                false,
                () -> setVoter(request.getBrokerId(), false, context));
    }

    private CompletionStage<ChangeVoterResponse> setVoter(int broker, boolean voter, RequestContext context) {
        return controllerClient
                .setVoter(broker, voter, timeout(context))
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

    public CompletionStage<TransferLeaderResponse> transferLeader(
            TransferLeaderRequest request, RequestContext context) {
        return alterCluster(
                context,
                "transfer-leader",
                Map.of(
                        "topic",
                        request.getTopic(),
                        "partition",
                        request.getPartition(),
                        "brokerId",
                        request.getBrokerId()),
                false,
                () -> leaderTransfers
                        .transfer(request.getTopic(), request.getPartition(), request.getBrokerId(), timeout(context))
                        .thenApply(done -> TransferLeaderResponse.getDefaultInstance()));
    }

    public CompletionStage<RebalanceLeadersResponse> rebalanceLeaders(
            RebalanceLeadersRequest request, RequestContext context) {
        return alterCluster(
                context, "rebalance-leaders", Map.of(), request.getDryRun(), () -> balanceLeaders(request, context));
    }

    private CompletionStage<RebalanceLeadersResponse> balanceLeaders(
            RebalanceLeadersRequest request, RequestContext context) {
        return leaderTransfers.rebalance(request.getDryRun(), timeout(context)).thenApply(plan -> {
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

    /** Requires ALTER on the cluster, and audits the change unless it is a dry run. */
    private <T> CompletionStage<T> alterCluster(
            RequestContext context,
            String action,
            Map<String, ?> details,
            boolean dryRun,
            Supplier<CompletionStage<T>> change) {
        access.require(context, Operation.ALTER, Resource.CLUSTER);
        return dryRun ? change.get() : access.audited(context, Resource.CLUSTER, action, details, change);
    }

    private Duration timeout(RequestContext context) {
        return Duration.ofMillis(timeouts.timeoutMillis(context, TIMEOUT));
    }
}
