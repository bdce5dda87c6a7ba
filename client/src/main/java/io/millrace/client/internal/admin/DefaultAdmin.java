package io.millrace.client.internal.admin;

import io.grpc.MethodDescriptor;
import io.millrace.client.admin.Admin;
import io.millrace.client.admin.ClusterDescription;
import io.millrace.client.admin.GroupDescription;
import io.millrace.client.admin.GroupListing;
import io.millrace.client.admin.NewTopic;
import io.millrace.client.admin.OffsetReset;
import io.millrace.client.admin.TopicChange;
import io.millrace.client.admin.TopicDescription;
import io.millrace.client.common.ErrorCode;
import io.millrace.client.common.MillraceException;
import io.millrace.client.internal.network.ClientSettings;
import io.millrace.client.internal.network.Futures;
import io.millrace.client.internal.network.RetryingCaller;
import io.millrace.client.internal.queue.OffsetResetCaller;
import io.millrace.client.internal.util.Durations;
import io.millrace.protocol.TopicPartition;
import io.millrace.protocol.security.Principal;
import io.millrace.protocol.v1.AdminServiceGrpc;
import io.millrace.protocol.v1.AlterTopicRequest;
import io.millrace.protocol.v1.ClusterServiceGrpc;
import io.millrace.protocol.v1.CreateTopicRequest;
import io.millrace.protocol.v1.DeleteGroupRequest;
import io.millrace.protocol.v1.DeleteRecordsRequest;
import io.millrace.protocol.v1.DeleteTopicRequest;
import io.millrace.protocol.v1.DescribeGroupRequest;
import io.millrace.protocol.v1.DescribeTopicRequest;
import io.millrace.protocol.v1.GetMetadataRequest;
import io.millrace.protocol.v1.GroupServiceGrpc;
import io.millrace.protocol.v1.ListGroupsRequest;
import io.millrace.protocol.v1.ListTopicsRequest;
import io.millrace.protocol.v1.PartitionReplicas;
import java.time.Duration;
import java.util.Collection;
import java.util.Comparator;
import java.util.List;
import java.util.Map;

/** The implementation of {@link Admin}. It builds the gRPC requests and waits for the responses. Thread-safe. */
public final class DefaultAdmin implements Admin {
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
        return AdminResponses.topic(
                call(AdminServiceGrpc.getCreateTopicMethod(), request).getTopic());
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
        return AdminResponses.topic(
                call(AdminServiceGrpc.getAlterTopicMethod(), request).getTopic());
    }

    @Override
    public void deleteTopic(String name) {
        DeleteTopicRequest request =
                DeleteTopicRequest.newBuilder().setName(name).build();
        call(AdminServiceGrpc.getDeleteTopicMethod(), request);
    }

    @Override
    public long deleteRecords(String topic, int partition, long beforeOffset) {
        DeleteRecordsRequest request = DeleteRecordsRequest.newBuilder()
                .setTopic(topic)
                .setPartition(partition)
                .setBeforeOffset(beforeOffset)
                .build();
        return call(AdminServiceGrpc.getDeleteRecordsMethod(), request).getLogStartOffset();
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
        return call(AdminServiceGrpc.getListTopicsMethod(), request).getTopicsList().stream()
                .map(AdminResponses::topic)
                .sorted(Comparator.comparing(TopicDescription::name))
                .toList();
    }

    @Override
    public TopicDescription describeTopic(String name) {
        return describe(DescribeTopicRequest.newBuilder().setName(name).build());
    }

    private TopicDescription describe(DescribeTopicRequest request) {
        var response = call(AdminServiceGrpc.getDescribeTopicMethod(), request);
        return AdminResponses.topic(response.getTopic(), response.getPartitionsList(), response.getRemoteUrl());
    }

    @Override
    public ClusterDescription describeCluster() {
        return AdminResponses.cluster(
                call(ClusterServiceGrpc.getGetMetadataMethod(), GetMetadataRequest.getDefaultInstance()));
    }

    @Override
    public List<GroupListing> listGroups() {
        return call(GroupServiceGrpc.getListGroupsMethod(), ListGroupsRequest.getDefaultInstance())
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
        return AdminResponses.group(call(GroupServiceGrpc.getDescribeGroupMethod(), request));
    }

    @Override
    public void deleteGroup(String group) {
        DeleteGroupRequest request =
                DeleteGroupRequest.newBuilder().setGroup(group).build();
        call(GroupServiceGrpc.getDeleteGroupMethod(), request);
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
        return new OffsetResetCaller(request -> call(GroupServiceGrpc.getResetOffsetsMethod(), request));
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

    private <ReqT, RespT> RespT call(MethodDescriptor<ReqT, RespT> method, ReqT request) {
        return Futures.await(caller.send(method, request));
    }
}
