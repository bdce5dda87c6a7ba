package io.millrace.client.internal.admin;

import io.grpc.MethodDescriptor;
import io.millrace.client.admin.Admin;
import io.millrace.client.admin.BrokerConfig;
import io.millrace.client.admin.BrokerHealth;
import io.millrace.client.admin.BrokerListing;
import io.millrace.client.admin.ClusterDescription;
import io.millrace.client.admin.FeatureDescription;
import io.millrace.client.admin.GroupDescription;
import io.millrace.client.admin.GroupListing;
import io.millrace.client.admin.LeaderRebalancePlan;
import io.millrace.client.admin.MessageTrace;
import io.millrace.client.admin.NewTopic;
import io.millrace.client.admin.OffsetReset;
import io.millrace.client.admin.PartitionReassignment;
import io.millrace.client.admin.QuorumDescription;
import io.millrace.client.admin.ReassignmentPlan;
import io.millrace.client.admin.RecoveryPlan;
import io.millrace.client.admin.ReplicaRebalancePlan;
import io.millrace.client.admin.RestoredTopic;
import io.millrace.client.admin.StalledWriteListing;
import io.millrace.client.admin.StopCheck;
import io.millrace.client.admin.TopicChange;
import io.millrace.client.admin.TopicDescription;
import io.millrace.client.admin.TopicRestore;
import io.millrace.client.admin.TransactionDescription;
import io.millrace.client.common.ErrorCode;
import io.millrace.client.common.HostPort;
import io.millrace.client.common.MillraceException;
import io.millrace.client.internal.network.ClientSettings;
import io.millrace.client.internal.network.Futures;
import io.millrace.client.internal.network.RetryingCaller;
import io.millrace.client.internal.queue.OffsetResetCaller;
import io.millrace.client.internal.util.Durations;
import io.millrace.protocol.Bytes;
import io.millrace.protocol.TopicPartition;
import io.millrace.protocol.protobuf.ByteStrings;
import io.millrace.protocol.security.Principal;
import io.millrace.protocol.v1.AdminServiceGrpc;
import io.millrace.protocol.v1.AlterBrokerConfigRequest;
import io.millrace.protocol.v1.AlterTopicRequest;
import io.millrace.protocol.v1.ChangeVoterRequest;
import io.millrace.protocol.v1.ChangeVoterResponse;
import io.millrace.protocol.v1.CheckBrokerStopRequest;
import io.millrace.protocol.v1.ClusterServiceGrpc;
import io.millrace.protocol.v1.CreateTopicRequest;
import io.millrace.protocol.v1.DeclareBrokerLostRequest;
import io.millrace.protocol.v1.DeleteGroupRequest;
import io.millrace.protocol.v1.DeleteRecordsRequest;
import io.millrace.protocol.v1.DeleteTopicRequest;
import io.millrace.protocol.v1.DescribeBrokerConfigRequest;
import io.millrace.protocol.v1.DescribeFeaturesRequest;
import io.millrace.protocol.v1.DescribeFeaturesResponse;
import io.millrace.protocol.v1.DescribeGroupRequest;
import io.millrace.protocol.v1.DescribeTopicRequest;
import io.millrace.protocol.v1.DescribeTransactionRequest;
import io.millrace.protocol.v1.DrainBrokerRequest;
import io.millrace.protocol.v1.ForceAbortTransactionRequest;
import io.millrace.protocol.v1.GetHealthRequest;
import io.millrace.protocol.v1.GetMetadataRequest;
import io.millrace.protocol.v1.GroupServiceGrpc;
import io.millrace.protocol.v1.ListBrokersRequest;
import io.millrace.protocol.v1.ListGroupsRequest;
import io.millrace.protocol.v1.ListReassignmentsRequest;
import io.millrace.protocol.v1.ListStalledWritesRequest;
import io.millrace.protocol.v1.ListTopicsRequest;
import io.millrace.protocol.v1.ListTransactionsRequest;
import io.millrace.protocol.v1.ListVotersRequest;
import io.millrace.protocol.v1.PartitionDestination;
import io.millrace.protocol.v1.PartitionRecoveryPlan;
import io.millrace.protocol.v1.PartitionReplicas;
import io.millrace.protocol.v1.ReassignPartitionsRequest;
import io.millrace.protocol.v1.RebalanceLeadersRequest;
import io.millrace.protocol.v1.RebalanceReplicasRequest;
import io.millrace.protocol.v1.RecoverPartitionsRequest;
import io.millrace.protocol.v1.RestoreTopicRequest;
import io.millrace.protocol.v1.RestoreTopicResponse;
import io.millrace.protocol.v1.SkipStalledWriteRequest;
import io.millrace.protocol.v1.Topic;
import io.millrace.protocol.v1.TopicReplication;
import io.millrace.protocol.v1.TraceMessageRequest;
import io.millrace.protocol.v1.TraceServiceGrpc;
import io.millrace.protocol.v1.TransactionServiceGrpc;
import io.millrace.protocol.v1.TransferLeaderRequest;
import io.millrace.protocol.v1.UndrainBrokerRequest;
import io.millrace.protocol.v1.UnregisterBrokerRequest;
import io.millrace.protocol.v1.UpgradeFeaturesRequest;
import java.time.Duration;
import java.util.ArrayList;
import java.util.Collection;
import java.util.Comparator;
import java.util.List;
import java.util.Map;
import java.util.OptionalInt;
import java.util.SortedMap;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.ConcurrentSkipListMap;

/** The implementation of {@link Admin}. It builds the gRPC requests and waits for the responses. Thread-safe. */
public final class DefaultAdmin implements Admin {
    /** A broker responds within 2 s. A health check must not wait long for one that hangs. */
    private static final Duration HEALTH_TIMEOUT = Duration.ofSeconds(4);

    private final ClientSettings settings;
    private final RetryingCaller caller;

    public DefaultAdmin(ClientSettings settings, RetryingCaller caller) {
        this.settings = settings;
        this.caller = caller;
    }

    @Override
    public TopicDescription createTopic(NewTopic newTopic) {
        return createTopic(newTopic, leaderWait());
    }

    @Override
    public TopicDescription createTopic(NewTopic newTopic, Duration leaderWait) {
        CreateTopicRequest request = CreateTopicRequest.newBuilder()
                .setName(newTopic.name())
                .setPartitions(newTopic.partitions())
                .setReplicationFactor(newTopic.replicationFactor())
                .addAllAssignment(assignment(newTopic.assignment()))
                .putAllSettings(newTopic.configs())
                .setOwner(newTopic.owner().map(Principal::toString).orElse(""))
                .setLeaderWaitMillis(millis(leaderWait))
                .build();
        Topic topic = change(AdminServiceGrpc.getCreateTopicMethod(), request).getTopic();
        caller.metadata().merge(topic);
        return AdminResponses.topic(topic);
    }

    /** Both lookups are linearizable, because a broker that lags can still have a deleted topic, or lack a new one. */
    @Override
    public TopicDescription createTopicIfAbsent(NewTopic topic) {
        DescribeTopicRequest lookup = DescribeTopicRequest.newBuilder()
                .setName(topic.name())
                .setLinearizable(true)
                .build();
        try {
            return describe(lookup);
        } catch (MillraceException e) {
            rethrowUnless(ErrorCode.UNKNOWN_TOPIC, e);
        }
        try {
            return createTopic(topic);
        } catch (MillraceException e) {
            rethrowUnless(ErrorCode.TOPIC_ALREADY_EXISTS, e);
            return describe(lookup);
        }
    }

    private static void rethrowUnless(ErrorCode expected, MillraceException e) {
        if (e.errorCode() != expected) {
            throw e;
        }
    }

    @Override
    public RestoredTopic restoreTopic(TopicRestore restore) {
        RestoreTopicRequest request = RestoreTopicRequest.newBuilder()
                .setSourceUrl(restore.sourceUrl())
                .setSourceTopic(restore.sourceTopic())
                .setName(restore.name())
                .setReplicationFactor(restore.replicationFactor())
                .putAllSettings(restore.configs())
                .build();
        RestoreTopicResponse response = change(AdminServiceGrpc.getRestoreTopicMethod(), request);
        caller.metadata().merge(response.getTopic());
        return new RestoredTopic(
                AdminResponses.topic(response.getTopic()),
                response.getSourceUrl(),
                response.getPartitionsList().stream()
                        .map(range -> new RestoredTopic.Offsets(range.getStartOffset(), range.getEndOffset()))
                        .toList(),
                List.copyOf(response.getWarningsList()));
    }

    @Override
    public TopicDescription alterTopic(String name, Map<String, String> settings, List<String> reset, int partitions) {
        return alterTopic(new TopicChange(name, settings, reset, partitions), leaderWait());
    }

    @Override
    public TopicDescription alterTopic(TopicChange change, Duration leaderWait) {
        AlterTopicRequest request = AlterTopicRequest.newBuilder()
                .setName(change.name())
                .putAllSettings(change.configs())
                .setOwner(change.owner().map(Principal::toString).orElse(""))
                .addAllResetSettings(change.resetConfigs())
                .setPartitions(change.partitions())
                .addAllAssignment(assignment(change.assignment()))
                .setLeaderWaitMillis(millis(leaderWait))
                .build();
        Topic topic = change(AdminServiceGrpc.getAlterTopicMethod(), request).getTopic();
        caller.metadata().merge(topic);
        return AdminResponses.topic(topic);
    }

    @Override
    public void deleteTopic(String name) {
        DeleteTopicRequest request =
                DeleteTopicRequest.newBuilder().setName(name).build();
        change(AdminServiceGrpc.getDeleteTopicMethod(), request);
        caller.metadata().forget(name);
    }

    @Override
    public long deleteRecords(String topic, int partition, long beforeOffset) {
        DeleteRecordsRequest request = DeleteRecordsRequest.newBuilder()
                .setTopic(topic)
                .setPartition(partition)
                .setBeforeOffset(beforeOffset)
                .build();
        return idempotentChange(AdminServiceGrpc.getDeleteRecordsMethod(), request)
                .getLogStartOffset();
    }

    @Override
    public List<TopicDescription> listTopics(boolean includeInternal) {
        return listTopics(ListTopicsRequest.newBuilder()
                .setIncludeInternal(includeInternal)
                .build());
    }

    @Override
    public List<TopicDescription> currentTopics() {
        return listTopics(ListTopicsRequest.newBuilder().setLinearizable(true).build());
    }

    private List<TopicDescription> listTopics(ListTopicsRequest request) {
        return Futures.await(caller.read(AdminServiceGrpc.getListTopicsMethod(), request)).getTopicsList().stream()
                .map(AdminResponses::topic)
                .sorted(Comparator.comparing(TopicDescription::name))
                .toList();
    }

    @Override
    public TopicDescription describeTopic(String name) {
        return describe(DescribeTopicRequest.newBuilder().setName(name).build());
    }

    private TopicDescription describe(DescribeTopicRequest request) {
        var response = Futures.await(caller.read(AdminServiceGrpc.getDescribeTopicMethod(), request));
        return AdminResponses.topic(response.getTopic(), response.getPartitionsList(), response.getRemoteUrl());
    }

    @Override
    public void transferLeader(String topic, int partition, int broker) {
        TransferLeaderRequest request = TransferLeaderRequest.newBuilder()
                .setTopic(topic)
                .setPartition(partition)
                .setBrokerId(broker)
                .build();
        change(AdminServiceGrpc.getTransferLeaderMethod(), request);
        caller.metadata().forget(topic);
    }

    @Override
    public LeaderRebalancePlan rebalanceLeaders(boolean dryRun) {
        RebalanceLeadersRequest request =
                RebalanceLeadersRequest.newBuilder().setDryRun(dryRun).build();
        return AdminResponses.leaderPlan(change(AdminServiceGrpc.getRebalanceLeadersMethod(), request));
    }

    @Override
    public ReplicaRebalancePlan rebalanceReplicas(boolean dryRun) {
        return rebalanceReplicas(
                RebalanceReplicasRequest.newBuilder().setDryRun(dryRun).build());
    }

    @Override
    public void stopRebalancingReplicas() {
        rebalanceReplicas(RebalanceReplicasRequest.newBuilder().setStop(true).build());
    }

    private ReplicaRebalancePlan rebalanceReplicas(RebalanceReplicasRequest request) {
        return AdminResponses.replicaPlan(change(AdminServiceGrpc.getRebalanceReplicasMethod(), request));
    }

    @Override
    public ClusterDescription describeCluster() {
        return AdminResponses.cluster(Futures.await(
                caller.read(ClusterServiceGrpc.getGetMetadataMethod(), GetMetadataRequest.getDefaultInstance())));
    }

    @Override
    public SortedMap<Integer, BrokerHealth> describeHealth(Collection<ClusterDescription.BrokerDescription> brokers) {
        SortedMap<Integer, BrokerHealth> healthByBroker = new ConcurrentSkipListMap<>();
        List<CompletableFuture<?>> requests = new ArrayList<>();
        for (ClusterDescription.BrokerDescription broker : brokers) {
            requests.add(caller.callOnce(
                            broker.address(),
                            ClusterServiceGrpc.getGetHealthMethod(),
                            GetHealthRequest.getDefaultInstance(),
                            HEALTH_TIMEOUT)
                    .thenApply(AdminResponses::health)
                    .handle((health, thrown) -> thrown == null ? healthByBroker.put(broker.id(), health) : null));
        }
        Futures.await(CompletableFuture.allOf(requests.toArray(CompletableFuture[]::new)));
        return healthByBroker;
    }

    @Override
    public List<BrokerListing> listBrokers() {
        return Futures.await(
                        caller.read(AdminServiceGrpc.getListBrokersMethod(), ListBrokersRequest.getDefaultInstance()))
                .getBrokersList()
                .stream()
                .map(AdminResponses::brokerListing)
                .toList();
    }

    @Override
    public StopCheck checkBrokerStop(int broker) {
        CheckBrokerStopRequest request =
                CheckBrokerStopRequest.newBuilder().setBrokerId(broker).build();
        return AdminResponses.stopCheck(
                Futures.await(caller.read(AdminServiceGrpc.getCheckBrokerStopMethod(), request)));
    }

    @Override
    public ReassignmentPlan drainBroker(int broker, boolean dryRun) {
        DrainBrokerRequest request = DrainBrokerRequest.newBuilder()
                .setBrokerId(broker)
                .setDryRun(dryRun)
                .build();
        return AdminResponses.reassignmentPlan(idempotentChange(AdminServiceGrpc.getDrainBrokerMethod(), request));
    }

    @Override
    public void undrainBroker(int broker) {
        UndrainBrokerRequest request =
                UndrainBrokerRequest.newBuilder().setBrokerId(broker).build();
        idempotentChange(AdminServiceGrpc.getUndrainBrokerMethod(), request);
    }

    @Override
    public void unregisterBroker(int broker) {
        UnregisterBrokerRequest request =
                UnregisterBrokerRequest.newBuilder().setBrokerId(broker).build();
        change(AdminServiceGrpc.getUnregisterBrokerMethod(), request);
    }

    @Override
    public void declareBrokerLost(int broker) {
        DeclareBrokerLostRequest request =
                DeclareBrokerLostRequest.newBuilder().setBrokerId(broker).build();
        idempotentChange(AdminServiceGrpc.getDeclareBrokerLostMethod(), request);
    }

    @Override
    public List<RecoveryPlan> planRecovery(List<TopicPartition> partitions, RecoveryPlan.Options options) {
        RecoverPartitionsRequest.Builder request =
                RecoverPartitionsRequest.newBuilder().setDryRun(true);
        partitions.forEach(
                it -> request.addPartitionsBuilder().setTopic(it.topic()).setPartition(it.partition()));
        return recover(request, options);
    }

    @Override
    public List<RecoveryPlan> recoverPartitions(List<RecoveryPlan> plans, RecoveryPlan.Options options) {
        RecoverPartitionsRequest.Builder request = RecoverPartitionsRequest.newBuilder();
        plans.stream().filter(RecoveryPlan::isRecovered).forEach(plan -> request.addPartitionsBuilder()
                .setTopic(plan.partition().topic())
                .setPartition(plan.partition().partition())
                .setMinEndOffset(plan.endOffset()));
        return recover(request, options);
    }

    private List<RecoveryPlan> recover(RecoverPartitionsRequest.Builder request, RecoveryPlan.Options options) {
        request.setForce(options.force()).setAllowEmpty(options.allowEmpty()).setOffsetGap(options.offsetGap());
        return change(AdminServiceGrpc.getRecoverPartitionsMethod(), request.build()).getPartitionsList().stream()
                .map(DefaultAdmin::toPlan)
                .toList();
    }

    private static RecoveryPlan toPlan(PartitionRecoveryPlan plan) {
        return new RecoveryPlan(
                new TopicPartition(plan.getTopic(), plan.getPartition()),
                RecoveryPlan.Action.valueOf(plan.getAction().name().substring("RECOVERY_ACTION_".length())),
                plan.getReason(),
                plan.getSourceBroker(),
                plan.getEndOffset(),
                plan.getNextOffset(),
                plan.getNewestTimestampMillis(),
                plan.getTransactionsList().stream()
                        .map(it -> new RecoveryPlan.Transaction(
                                it.getProducerId(), it.getFirstOffset(), it.getLastOffset(), it.getCommitted()))
                        .toList());
    }

    @Override
    public StalledWriteListing listStalledWrites(String topic) {
        var request = ListStalledWritesRequest.newBuilder().setTopic(topic).build();
        return AdminResponses.stalledWrites(idempotentChange(AdminServiceGrpc.getListStalledWritesMethod(), request));
    }

    @Override
    public void skipStalledWrite(String id) {
        var request = SkipStalledWriteRequest.newBuilder().setId(id).build();
        change(AdminServiceGrpc.getSkipStalledWriteMethod(), request);
    }

    @Override
    public FeatureDescription describeFeatures() {
        DescribeFeaturesResponse response = Futures.await(caller.read(
                AdminServiceGrpc.getDescribeFeaturesMethod(), DescribeFeaturesRequest.getDefaultInstance()));
        return new FeatureDescription(
                response.getFeatureLevel(),
                response.getBrokersList().stream()
                        .map(broker -> new FeatureDescription.SupportedLevels(
                                broker.getBrokerId(), broker.getLevelMin(), broker.getLevelMax()))
                        .toList());
    }

    @Override
    public boolean upgradeFeatures(int level) {
        UpgradeFeaturesRequest request =
                UpgradeFeaturesRequest.newBuilder().setFeatureLevel(level).build();
        return idempotentChange(AdminServiceGrpc.getUpgradeFeaturesMethod(), request)
                .getChanged();
    }

    @Override
    public QuorumDescription listVoters() {
        return AdminResponses.quorum(Futures.await(
                caller.read(AdminServiceGrpc.getListVotersMethod(), ListVotersRequest.getDefaultInstance())));
    }

    @Override
    public List<Integer> addVoter(int brokerId) {
        return changeVoter(AdminServiceGrpc.getAddVoterMethod(), brokerId);
    }

    @Override
    public List<Integer> removeVoter(int brokerId) {
        return changeVoter(AdminServiceGrpc.getRemoveVoterMethod(), brokerId);
    }

    private List<Integer> changeVoter(MethodDescriptor<ChangeVoterRequest, ChangeVoterResponse> method, int brokerId) {
        ChangeVoterRequest request =
                ChangeVoterRequest.newBuilder().setBrokerId(brokerId).build();
        return List.copyOf(idempotentChange(method, request).getTargetVotersList());
    }

    @Override
    public boolean alterBrokerConfig(OptionalInt broker, Map<String, String> settings, List<String> reset) {
        AlterBrokerConfigRequest.Builder request =
                AlterBrokerConfigRequest.newBuilder().putAllSettings(settings).addAllResetSettings(reset);
        broker.ifPresent(request::setBrokerId);
        return change(AdminServiceGrpc.getAlterBrokerConfigMethod(), request.build())
                .getChanged();
    }

    @Override
    public BrokerConfig describeBrokerConfig(OptionalInt broker) {
        DescribeBrokerConfigRequest request = DescribeBrokerConfigRequest.getDefaultInstance();
        if (broker.isEmpty()) {
            return AdminResponses.brokerConfig(
                    Futures.await(caller.read(AdminServiceGrpc.getDescribeBrokerConfigMethod(), request)));
        }
        HostPort address = describeCluster().brokers().stream()
                .filter(candidate -> candidate.id() == broker.getAsInt())
                .map(ClusterDescription.BrokerDescription::address)
                .findFirst()
                .orElseThrow(() -> new MillraceException(
                        ErrorCode.UNKNOWN_BROKER,
                        "Broker " + broker.getAsInt() + " is not registered in the cluster",
                        Map.of("broker", "" + broker.getAsInt())));
        return AdminResponses.brokerConfig(Futures.await(caller.callOnce(
                address, AdminServiceGrpc.getDescribeBrokerConfigMethod(), request, settings.attemptTimeout())));
    }

    @Override
    public ReassignmentPlan reassignPartitions(
            Map<TopicPartition, List<Integer>> destinations, boolean dryRun, boolean replace) {
        ReassignPartitionsRequest.Builder request =
                ReassignPartitionsRequest.newBuilder().setDryRun(dryRun).setReplace(replace);
        destinations.forEach((partition, brokers) -> request.addPartitions(PartitionDestination.newBuilder()
                .setTopic(partition.topic())
                .setPartition(partition.partition())
                .addAllBrokers(brokers)));
        return AdminResponses.reassignmentPlan(change(AdminServiceGrpc.getReassignPartitionsMethod(), request.build()));
    }

    @Override
    public ReassignmentPlan setReplicationFactor(String topic, int replicationFactor, boolean dryRun, boolean replace) {
        ReassignPartitionsRequest request = ReassignPartitionsRequest.newBuilder()
                .setTopic(TopicReplication.newBuilder().setTopic(topic).setReplicationFactor(replicationFactor))
                .setDryRun(dryRun)
                .setReplace(replace)
                .build();
        return AdminResponses.reassignmentPlan(change(AdminServiceGrpc.getReassignPartitionsMethod(), request));
    }

    @Override
    public List<PartitionReassignment> listReassignments() {
        return Futures.await(caller.read(
                        AdminServiceGrpc.getListReassignmentsMethod(), ListReassignmentsRequest.getDefaultInstance()))
                .getReassignmentsList()
                .stream()
                .map(AdminResponses::reassignment)
                .toList();
    }

    @Override
    public List<GroupListing> listGroups() {
        return Futures.await(
                        caller.read(GroupServiceGrpc.getListGroupsMethod(), ListGroupsRequest.getDefaultInstance()))
                .getGroupsList()
                .stream()
                .map(group -> new GroupListing(
                        group.getGroup(),
                        AdminResponses.stateName(group.getState()),
                        group.getMembers(),
                        group.getProtocol()))
                .toList();
    }

    @Override
    public GroupDescription describeGroup(String group) {
        DescribeGroupRequest request =
                DescribeGroupRequest.newBuilder().setGroup(group).build();
        return AdminResponses.group(Futures.await(caller.read(GroupServiceGrpc.getDescribeGroupMethod(), request)));
    }

    @Override
    public void deleteGroup(String group) {
        DeleteGroupRequest request =
                DeleteGroupRequest.newBuilder().setGroup(group).build();
        change(GroupServiceGrpc.getDeleteGroupMethod(), request);
    }

    @Override
    public List<TransactionDescription> listTransactions() {
        ListTransactionsRequest request = ListTransactionsRequest.getDefaultInstance();
        return Futures.await(caller.read(TransactionServiceGrpc.getListTransactionsMethod(), request))
                .getTransactionsList()
                .stream()
                .map(TransactionResponses::description)
                .toList();
    }

    @Override
    public MessageTrace traceMessage(TopicPartition partition, long offset) {
        return trace(TraceMessageRequest.newBuilder()
                .setTopic(partition.topic())
                .setPartition(partition.partition())
                .setOffset(offset));
    }

    @Override
    public MessageTrace traceKey(String topic, OptionalInt partition, Bytes key) {
        var request = TraceMessageRequest.newBuilder().setTopic(topic).setKey(ByteStrings.wrap(key));
        partition.ifPresent(request::setPartition);
        return trace(request);
    }

    private MessageTrace trace(TraceMessageRequest.Builder request) {
        return TraceResponses.trace(
                Futures.await(caller.read(TraceServiceGrpc.getTraceMessageMethod(), request.build())));
    }

    @Override
    public TransactionDescription describeTransaction(String transactionalId) {
        DescribeTransactionRequest request = DescribeTransactionRequest.newBuilder()
                .setTransactionalId(transactionalId)
                .build();
        return TransactionResponses.description(
                Futures.await(caller.read(TransactionServiceGrpc.getDescribeTransactionMethod(), request)));
    }

    @Override
    public void abortTransaction(String transactionalId) {
        ForceAbortTransactionRequest request = ForceAbortTransactionRequest.newBuilder()
                .setTransactionalId(transactionalId)
                .build();
        change(TransactionServiceGrpc.getForceAbortTransactionMethod(), request);
    }

    @Override
    public List<OffsetReset> resetOffsets(
            String group, List<String> topics, OffsetReset.Target target, boolean dryRun) {
        return resets().ofTopics(group, topics, target, dryRun);
    }

    @Override
    public List<OffsetReset> resetPartitionOffsets(
            String group, Collection<TopicPartition> partitions, OffsetReset.Target target, boolean dryRun) {
        return resets().ofPartitions(group, partitions, target, dryRun);
    }

    private OffsetResetCaller resets() {
        return new OffsetResetCaller(request -> change(GroupServiceGrpc.getResetOffsetsMethod(), request));
    }

    /** Half of the timeout, so that the response arrives in time even if leaders are still missing. */
    private Duration leaderWait() {
        return settings.timeout().dividedBy(2);
    }

    private static int millis(Duration wait) {
        return (int) Math.min(Integer.MAX_VALUE, Durations.bounded(wait).toMillis());
    }

    private static List<PartitionReplicas> assignment(List<List<Integer>> partitions) {
        return partitions.stream()
                .map(brokers ->
                        PartitionReplicas.newBuilder().addAllBrokers(brokers).build())
                .toList();
    }

    private <ReqT, RespT> RespT change(MethodDescriptor<ReqT, RespT> method, ReqT request) {
        return Futures.await(caller.change(method, request, false));
    }

    /** Makes a change that is retried after an unknown outcome. */
    private <ReqT, RespT> RespT idempotentChange(MethodDescriptor<ReqT, RespT> method, ReqT request) {
        return Futures.await(caller.change(method, request, true));
    }
}
