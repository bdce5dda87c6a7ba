package io.millrace.requests.admin;

import io.millrace.controller.api.ControllerCommand;
import io.millrace.controller.metadata.BrokerState;
import io.millrace.controller.metadata.ClusterMetadata;
import io.millrace.controller.metadata.TopicMetadata;
import io.millrace.errors.RequestError;
import io.millrace.node.cluster.controller.ControllerClient;
import io.millrace.node.cluster.controller.LeaderTransferClient;
import io.millrace.node.config.LiveSettings;
import io.millrace.node.routing.LeaderView;
import io.millrace.protocol.PartitionKey;
import io.millrace.protocol.TopicPartition;
import io.millrace.protocol.security.Operation;
import io.millrace.protocol.security.Resource;
import io.millrace.protocol.v1.AlterBrokerConfigRequest;
import io.millrace.protocol.v1.AlterBrokerConfigResponse;
import io.millrace.protocol.v1.ChangeVoterRequest;
import io.millrace.protocol.v1.ChangeVoterResponse;
import io.millrace.protocol.v1.DescribeFeaturesRequest;
import io.millrace.protocol.v1.DescribeFeaturesResponse;
import io.millrace.protocol.v1.DrainBrokerRequest;
import io.millrace.protocol.v1.LeaderLoad;
import io.millrace.protocol.v1.LeaderMove;
import io.millrace.protocol.v1.ListBrokersRequest;
import io.millrace.protocol.v1.ListBrokersResponse;
import io.millrace.protocol.v1.ListReassignmentsRequest;
import io.millrace.protocol.v1.ListReassignmentsResponse;
import io.millrace.protocol.v1.ListVotersRequest;
import io.millrace.protocol.v1.ListVotersResponse;
import io.millrace.protocol.v1.QuorumMember;
import io.millrace.protocol.v1.ReassignPartitionsRequest;
import io.millrace.protocol.v1.ReassignmentPlan;
import io.millrace.protocol.v1.RebalanceLeadersRequest;
import io.millrace.protocol.v1.RebalanceLeadersResponse;
import io.millrace.protocol.v1.RebalanceReplicasRequest;
import io.millrace.protocol.v1.RebalanceReplicasResponse;
import io.millrace.protocol.v1.TransferLeaderRequest;
import io.millrace.protocol.v1.TransferLeaderResponse;
import io.millrace.protocol.v1.UndrainBrokerRequest;
import io.millrace.protocol.v1.UndrainBrokerResponse;
import io.millrace.protocol.v1.UnregisterBrokerRequest;
import io.millrace.protocol.v1.UnregisterBrokerResponse;
import io.millrace.protocol.v1.UpgradeFeaturesRequest;
import io.millrace.protocol.v1.UpgradeFeaturesResponse;
import io.millrace.requests.metadata.TopicLookup;
import io.millrace.requests.request.AccessControl;
import io.millrace.requests.request.RequestContext;
import io.millrace.requests.request.RequestTimeouts;
import java.time.Duration;
import java.util.List;
import java.util.Map;
import java.util.OptionalInt;
import java.util.Set;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.CompletionStage;
import java.util.function.IntPredicate;
import java.util.function.Supplier;
import java.util.stream.IntStream;

/**
 * The operations that administer reassignments, leaders, brokers and voters. Listings come from this broker's metadata.
 *
 * <p>Unless a method states otherwise, a change or its dry run requires {@code ALTER} on the cluster, and a listing
 * requires {@code DESCRIBE} on the cluster. Any method can fail with {@code NOT_AUTHORIZED}, {@code SESSION_EXPIRED} or
 * {@code BROKER_NOT_READY}. A request to the controller can fail with {@code CONTROLLER_UNAVAILABLE}, or with
 * {@code OUTCOME_UNKNOWN} if the change may have been applied. If the caller has no deadline, such a request times out
 * after 30 seconds.
 */
public final class ClusterAdminApi {
    /** The limit on partitions per request, so that the change fits into one replicated metadata entry. */
    private static final int REASSIGNMENTS_MAX = 10_000;

    private final AccessControl access;
    private final TopicLookup topics;
    private final ControllerClient controllerClient;
    private final LeaderTransferClient leaderTransfers;
    private final LeaderView leaders;
    private final RequestTimeouts timeouts;
    private final IntPredicate alive;
    private final LiveSettings settings;

    public ClusterAdminApi(
            AccessControl access,
            TopicLookup topics,
            ControllerClient controllerClient,
            LeaderTransferClient leaderTransfers,
            LeaderView leaders,
            RequestTimeouts timeouts,
            IntPredicate alive,
            LiveSettings settings) {
        this.access = access;
        this.topics = topics;
        this.controllerClient = controllerClient;
        this.leaderTransfers = leaderTransfers;
        this.leaders = leaders;
        this.timeouts = timeouts;
        this.alive = alive;
        this.settings = settings;
    }

    /**
     * Starts or cancels reassignments, or changes a topic's replication factor. Completes when the target assignment is
     * committed, which is before any records are copied.
     *
     * <p>Fails with {@code UNKNOWN_TOPIC}, {@code UNKNOWN_PARTITION}, {@code UNKNOWN_BROKER},
     * {@code INVALID_REPLICATION_FACTOR}, or {@code REASSIGNMENT_REFUSED}, for example if a new broker is unreachable
     * or another reassignment is in progress. A request with both a topic and partitions, or with more than 10,000
     * partitions, causes {@code INVALID_REQUEST}.
     */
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
                throw new RequestError.InvalidRequest("partitions", "cannot be combined with topic").asException();
            }
            return controllerFor(context, Operation.ALTER)
                    .setReplicationFactor(
                            request.getTopic().getTopic(),
                            request.getTopic().getReplicationFactor(),
                            request.getReplace(),
                            request.getDryRun(),
                            timeout(context))
                    .thenApply(ReassignmentConversions::plan);
        }
        if (request.getPartitionsCount() > REASSIGNMENTS_MAX) {
            throw new RequestError.InvalidRequest(
                            "partitions",
                            "must have at most " + REASSIGNMENTS_MAX + " entries; send the rest in a later request")
                    .asException();
        }
        List<ControllerCommand.Destination> destinations = request.getPartitionsList().stream()
                .map(to -> new ControllerCommand.Destination(to.getTopic(), to.getPartition(), to.getBrokersList()))
                .toList();
        return controllerFor(context, Operation.ALTER)
                .reassign(destinations, request.getReplace(), request.getDryRun(), timeout(context))
                .thenApply(ReassignmentConversions::plan);
    }

    /**
     * Starts, stops or only plans the balancing of replicas across brokers. Fails with {@code REASSIGNMENT_REFUSED}
     * while a broker is down or still draining, or with {@code INVALID_REQUEST} for a request that is both a stop and a
     * dry run.
     */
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
            throw new RequestError.InvalidRequest("stop", "cannot be combined with dry_run").asException();
        }
        ControllerCommand.RebalanceReplicas.Mode mode = request.getStop()
                ? ControllerCommand.RebalanceReplicas.Mode.STOP
                : request.getDryRun()
                        ? ControllerCommand.RebalanceReplicas.Mode.DRY_RUN
                        : ControllerCommand.RebalanceReplicas.Mode.START;
        // The controller responds to a plain dry run without queueing it.
        return (request.getDryRun() ? controllerClient : controllerFor(context, Operation.ALTER))
                .rebalanceReplicas(mode, timeout(context))
                .thenApply(ReassignmentConversions::balance);
    }

    /** Lists the reassignments in progress, in the topics that the caller may describe. */
    public CompletionStage<ListReassignmentsResponse> listReassignments(
            ListReassignmentsRequest request, RequestContext context) {
        access.require(context, Operation.DESCRIBE, Resource.CLUSTER);
        return CompletableFuture.completedFuture(
                ReassignmentConversions.reassignments(topics.metadata(), leaders, access.visibleTopics(context)));
    }

    /**
     * Marks a broker as draining, and returns the planned reassignments of its replicas without waiting for them. Fails
     * with {@code UNKNOWN_BROKER}, or with {@code REASSIGNMENT_REFUSED} if too few brokers would remain for a partition
     * or for the metadata quorum.
     */
    public CompletionStage<ReassignmentPlan> drainBroker(DrainBrokerRequest request, RequestContext context) {
        return alterCluster(
                context,
                "drain-broker",
                Map.of("brokerId", request.getBrokerId()),
                request.getDryRun(),
                () -> controllerFor(context, Operation.ALTER)
                        .setState(request.getBrokerId(), BrokerState.DRAINING, request.getDryRun(), timeout(context))
                        .thenApply(ReassignmentConversions::plan));
    }

    /** Allows a draining broker to hold replicas again. Fails with {@code UNKNOWN_BROKER}. */
    public CompletionStage<UndrainBrokerResponse> undrainBroker(UndrainBrokerRequest request, RequestContext context) {
        return alterCluster(
                context,
                "undrain-broker",
                Map.of("brokerId", request.getBrokerId()),
                false,
                () -> controllerFor(context, Operation.ALTER)
                        .setState(request.getBrokerId(), BrokerState.ACTIVE, false, timeout(context))
                        .thenApply(done -> UndrainBrokerResponse.getDefaultInstance()));
    }

    /**
     * Removes a broker from the cluster metadata. Fails with {@code UNKNOWN_BROKER}, or with
     * {@code REASSIGNMENT_REFUSED} if the broker is running, holds replicas or is a metadata voter.
     */
    public CompletionStage<UnregisterBrokerResponse> unregisterBroker(
            UnregisterBrokerRequest request, RequestContext context) {
        return alterCluster(
                context,
                "unregister-broker",
                Map.of("brokerId", request.getBrokerId()),
                false,
                () -> controllerFor(context, Operation.ALTER)
                        .unregister(request.getBrokerId(), timeout(context))
                        .thenApply(done -> UnregisterBrokerResponse.getDefaultInstance()));
    }

    /** Alters broker settings. See {@link #alterBrokerConfig(AlterBrokerConfigRequest, boolean, RequestContext)}. */
    public CompletionStage<AlterBrokerConfigResponse> alterBrokerConfig(
            AlterBrokerConfigRequest request, RequestContext context) {
        return alterBrokerConfig(request, false, context);
    }

    /**
     * Sets or removes dynamic settings of one broker or of all brokers. A dry run only validates the change. Requires
     * {@code ALTER_CONFIGS} on the cluster. Fails with {@code UNKNOWN_BROKER}, or with {@code INVALID_REQUEST} if a
     * setting is unknown, needs a restart or has an invalid value.
     */
    public CompletionStage<AlterBrokerConfigResponse> alterBrokerConfig(
            AlterBrokerConfigRequest request, boolean dryRun, RequestContext context) {
        access.require(context, Operation.ALTER_CONFIGS, Resource.CLUSTER);
        Supplier<CompletionStage<AlterBrokerConfigResponse>> change =
                () -> controllerFor(context, Operation.ALTER_CONFIGS)
                        .alterBrokerSettings(
                                ConfigConversions.broker(request),
                                ConfigConversions.settings(request),
                                ConfigConversions.reset(request),
                                dryRun,
                                timeout(context))
                        .thenApply(changed -> AlterBrokerConfigResponse.newBuilder()
                                .setChanged(changed)
                                .build());
        return dryRun
                ? change.get()
                : access.audited(context, Resource.CLUSTER, "alter-broker-config", AuditDetails.of(request), change);
    }

    /**
     * Returns the names of the dynamic settings of one broker, or of those for all brokers. Requires
     * {@code DESCRIBE_CONFIGS} on the cluster.
     */
    public Set<String> overriddenSettings(OptionalInt broker, RequestContext context) {
        access.require(context, Operation.DESCRIBE_CONFIGS, Resource.CLUSTER);
        return topics.metadata().brokerSettings().overridesOf(broker).keySet();
    }

    /** Lists the registered brokers, with their replica and leader counts and the reason why a drain is blocked. */
    public CompletionStage<ListBrokersResponse> listBrokers(ListBrokersRequest request, RequestContext context) {
        access.require(context, Operation.DESCRIBE, Resource.CLUSTER);
        ClusterMetadata known = topics.metadata();
        ListBrokersResponse.Builder response = ReassignmentConversions.brokers(
                        known, leaders, alive, context.listener())
                .setBrokerId(settings.get().brokerId());
        known.clusterId().ifPresent(response::setClusterId);
        known.controllerId().ifPresent(response::setControllerId);
        if (!request.getOmitBlockedReasons()) {
            ReassignmentConversions.addBlockedReasons(response, known, leaders, alive, access.visibleTopics(context));
        }
        return CompletableFuture.completedFuture(response.build());
    }

    /** Returns the cluster's feature level, and the range of levels that each broker supports. */
    public CompletionStage<DescribeFeaturesResponse> describeFeatures(
            DescribeFeaturesRequest request, RequestContext context) {
        access.require(context, Operation.DESCRIBE, Resource.CLUSTER);
        ClusterMetadata known = topics.metadata();
        DescribeFeaturesResponse.Builder response =
                DescribeFeaturesResponse.newBuilder().setFeatureLevel(known.featureLevel());
        known.brokers()
                .forEach((id, broker) -> response.addBrokersBuilder()
                        .setBrokerId(id)
                        .setLevelMin(broker.featureLevels().min())
                        .setLevelMax(broker.featureLevels().max()));
        return CompletableFuture.completedFuture(response.build());
    }

    /**
     * Raises the cluster's feature level, which cannot be undone. Fails with {@code INVALID_REQUEST} if the level is
     * lower than the current one, or if a registered broker does not support it.
     */
    public CompletionStage<UpgradeFeaturesResponse> upgradeFeatures(
            UpgradeFeaturesRequest request, RequestContext context) {
        int level = request.getFeatureLevel();
        return alterCluster(
                context,
                "upgrade-features",
                Map.of("featureLevel", level),
                false,
                () -> controllerFor(context, Operation.ALTER)
                        .upgradeFeatures(level, timeout(context))
                        .thenApply(changed -> UpgradeFeaturesResponse.newBuilder()
                                .setChanged(changed)
                                .build()));
    }

    /** Lists the members of the metadata quorum with their roles, and the configured size of the quorum. */
    public CompletionStage<ListVotersResponse> listVoters(ListVotersRequest request, RequestContext context) {
        access.require(context, Operation.DESCRIBE, Resource.CLUSTER);
        ClusterMetadata known = topics.metadata();
        ListVotersResponse.Builder response = ListVotersResponse.newBuilder();
        known.quorum()
                .roles()
                .forEach((broker, role) -> response.addMembersBuilder()
                        .setBrokerId(broker)
                        .setRole(QuorumMember.Role.valueOf(role.name()))
                        .setAlive(alive.test(broker)));
        return CompletableFuture.completedFuture(
                response.setQuorumSize(settings.get().reassignments().quorumSize())
                        .build());
    }

    /**
     * Adds a broker to the target voters of the metadata quorum. It does not wait until the broker has caught up and is
     * promoted. Fails with {@code UNKNOWN_BROKER} or {@code VOTER_CHANGE_REFUSED}.
     */
    public CompletionStage<ChangeVoterResponse> addVoter(ChangeVoterRequest request, RequestContext context) {
        return alterCluster(
                context,
                "add-voter",
                Map.of("brokerId", request.getBrokerId()),
                false,
                () -> setVoter(request.getBrokerId(), true, context));
    }

    /**
     * Removes a broker from the target voters of the metadata quorum. It does not wait until the broker is demoted.
     * Fails with {@code UNKNOWN_BROKER} or {@code VOTER_CHANGE_REFUSED}.
     */
    public CompletionStage<ChangeVoterResponse> removeVoter(ChangeVoterRequest request, RequestContext context) {
        return alterCluster(
                context,
                "remove-voter",
                Map.of("brokerId", request.getBrokerId()),
                false,
                () -> setVoter(request.getBrokerId(), false, context));
    }

    private CompletionStage<ChangeVoterResponse> setVoter(int broker, boolean voter, RequestContext context) {
        return controllerFor(context, Operation.ALTER)
                .setVoter(broker, voter, timeout(context))
                .thenApply(changed -> ChangeVoterResponse.newBuilder()
                        .setChanged(changed)
                        .addAllTargetVoters(topics.metadata().quorum().target())
                        .build());
    }

    /**
     * Transfers a partition's leadership, and completes when the given broker leads. Fails with {@code UNKNOWN_TOPIC},
     * {@code UNKNOWN_PARTITION}, {@code UNKNOWN_BROKER}, {@code NO_LEADER}, or {@code LEADER_NOT_TRANSFERRED} if that
     * broker cannot take over.
     */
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

    /**
     * Returns the partitions that the caller may describe and that are not led by their preferred leader. Requires
     * {@code ALTER} on the cluster, because it is a step of a leader election.
     */
    public List<TopicPartition> partitionsWithoutPreferredLeader(RequestContext context) {
        access.require(context, Operation.ALTER, Resource.CLUSTER);
        return topics.metadata().topics().values().stream()
                .filter(topic -> access.visibleTopics(context).test(topic.name()))
                .flatMap(topic -> IntStream.range(0, topic.partitionCount())
                        .filter(partition -> !hasPreferredLeader(topic, partition))
                        .mapToObj(partition -> new TopicPartition(topic.name(), partition)))
                .toList();
    }

    /**
     * Transfers a partition's leadership to its preferred leader. Returns false if that broker already leads. Fails
     * like {@link #transferLeader}.
     */
    public CompletionStage<Boolean> electPreferredLeader(String name, int partition, RequestContext context) {
        access.require(context, Operation.ALTER, Resource.CLUSTER);
        TopicMetadata topic = topics.topic(name);
        if (hasPreferredLeader(topic, topics.partition(topic, partition).partition())) {
            return CompletableFuture.completedFuture(false);
        }
        int preferred = topic.preferredLeader(partition);
        return access.audited(
                context,
                Resource.CLUSTER,
                "transfer-leader",
                Map.of("topic", name, "partition", partition, "brokerId", preferred),
                () -> leaderTransfers
                        .transfer(name, partition, preferred, timeout(context))
                        .thenApply(done -> true));
    }

    /**
     * Returns whether this broker knows a leader of the partition. Requires {@code ALTER} on the cluster, because it is
     * a step of a leader election. Fails with {@code UNKNOWN_TOPIC} or {@code UNKNOWN_PARTITION}.
     */
    public boolean hasLeader(String name, int partition, RequestContext context) {
        access.require(context, Operation.ALTER, Resource.CLUSTER);
        TopicMetadata topic = topics.topic(name);
        return leaders.leaderOf(new PartitionKey(
                        topic.id(), topics.partition(topic, partition).partition()))
                .filter(leader -> leader.broker().isPresent())
                .isPresent();
    }

    private boolean hasPreferredLeader(TopicMetadata topic, int partition) {
        return leaders.leaderOf(new PartitionKey(topic.id(), partition))
                .filter(leader -> leader.broker().equals(OptionalInt.of(topic.preferredLeader(partition))))
                .isPresent();
    }

    /**
     * Starts the transfers that balance leadership across brokers, and returns them without waiting for their outcomes.
     * A dry run only returns them. Fails with {@code CONTROLLER_UNAVAILABLE} also if transfers are already in progress,
     * or if a fault prevents balancing.
     */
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

    private ControllerClient controllerFor(RequestContext context, Operation operation) {
        return controllerClient.with(access.grant(context, Resource.CLUSTER, operation));
    }

    private Duration timeout(RequestContext context) {
        return Duration.ofMillis(timeouts.timeoutMillis(context, AdminApi.TIMEOUT));
    }
}
