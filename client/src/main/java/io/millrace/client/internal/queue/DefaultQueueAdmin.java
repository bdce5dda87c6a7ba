package io.millrace.client.internal.queue;

import io.grpc.MethodDescriptor;
import io.millrace.client.admin.OffsetReset;
import io.millrace.client.internal.network.Futures;
import io.millrace.client.internal.network.RetryingCaller;
import io.millrace.client.queue.DeadLetter;
import io.millrace.client.queue.QueueAdmin;
import io.millrace.client.queue.ShareGroupDescription;
import io.millrace.client.queue.ShareGroupListing;
import io.millrace.client.queue.ShareGroupTotals;
import io.millrace.protocol.TopicPartition;
import io.millrace.protocol.v1.AlterShareGroupRequest;
import io.millrace.protocol.v1.DeleteShareGroupRequest;
import io.millrace.protocol.v1.DescribeShareGroupRequest;
import io.millrace.protocol.v1.GetDeadLetterRequest;
import io.millrace.protocol.v1.ListDeadLettersRequest;
import io.millrace.protocol.v1.ListDeadLettersResponse;
import io.millrace.protocol.v1.ListShareGroupsRequest;
import io.millrace.protocol.v1.PurgeDeadLettersRequest;
import io.millrace.protocol.v1.PurgeShareGroupRequest;
import io.millrace.protocol.v1.QueueServiceGrpc;
import io.millrace.protocol.v1.RedriveDeadLetterRequest;
import io.millrace.protocol.v1.RedriveDeadLettersRequest;
import java.util.ArrayList;
import java.util.Collection;
import java.util.List;
import java.util.Map;

/** The implementation of {@link QueueAdmin}. */
public final class DefaultQueueAdmin implements QueueAdmin {
    private static final int PAGE_SIZE_MAX = 1000;

    private final RetryingCaller caller;

    public DefaultQueueAdmin(RetryingCaller caller) {
        this.caller = caller;
    }

    @Override
    public List<ShareGroupListing> listGroups() {
        return call(QueueServiceGrpc.getListShareGroupsMethod(), ListShareGroupsRequest.getDefaultInstance())
                .getGroupsList()
                .stream()
                .map(group -> new ShareGroupListing(
                        group.getGroup(), group.getMembers(), group.getPaused(), group.getPausedByOperator()))
                .toList();
    }

    @Override
    public ShareGroupDescription describeGroup(String group) {
        var request = DescribeShareGroupRequest.newBuilder().setGroup(group);
        return QueueResponses.description(call(QueueServiceGrpc.getDescribeShareGroupMethod(), request.build()));
    }

    @Override
    public ShareGroupTotals groupTotals(String group) {
        var request = DescribeShareGroupRequest.newBuilder().setGroup(group).setIncludeOldestAge(true);
        return QueueResponses.totals(call(QueueServiceGrpc.getDescribeShareGroupMethod(), request.build()));
    }

    @Override
    public void addTopics(String group, Collection<String> topics) {
        var request = AlterShareGroupRequest.newBuilder().setGroup(group).addAllTopics(topics);
        call(QueueServiceGrpc.getAlterShareGroupMethod(), request.build());
    }

    @Override
    public Map<String, String> alterGroup(String group, Map<String, String> changes, Collection<String> reset) {
        return alter(group, changes, reset, /* mustExist= */ false);
    }

    @Override
    public Map<String, String> alterExistingGroup(String group, Map<String, String> changes, Collection<String> reset) {
        return alter(group, changes, reset, /* mustExist= */ true);
    }

    private Map<String, String> alter(
            String group, Map<String, String> changes, Collection<String> reset, boolean mustExist) {
        var request = AlterShareGroupRequest.newBuilder()
                .setMustExist(mustExist)
                .setGroup(group)
                .putAllSettings(changes)
                .addAllReset(reset);
        return QueueResponses.sorted(call(QueueServiceGrpc.getAlterShareGroupMethod(), request.build())
                .getSettingsMap());
    }

    @Override
    public void purgeGroup(String group, String topic, boolean cancelDelayed) {
        var request = PurgeShareGroupRequest.newBuilder()
                .setGroup(group)
                .setTopic(topic)
                .setCancelDelayed(cancelDelayed);
        call(QueueServiceGrpc.getPurgeShareGroupMethod(), request.build());
    }

    @Override
    public void deleteGroup(String group) {
        var request = DeleteShareGroupRequest.newBuilder().setGroup(group);
        call(QueueServiceGrpc.getDeleteShareGroupMethod(), request.build());
    }

    @Override
    public List<DeadLetter> listDeadLetters(String group, String topic, int limit) {
        if (limit < 1) {
            throw new IllegalArgumentException("limit is " + limit + ", but must be at least 1");
        }
        var request = ListDeadLettersRequest.newBuilder().setGroup(group).setTopic(topic);
        List<DeadLetter> found = new ArrayList<>();
        do {
            request.setLimit(Math.min(limit - found.size(), PAGE_SIZE_MAX));
            ListDeadLettersResponse page = call(QueueServiceGrpc.getListDeadLettersMethod(), request.build());
            page.getDeadLettersList().forEach(letter -> found.add(QueueResponses.deadLetter(topic, letter)));
            request.setPageToken(page.getNextPageToken());
        } while (found.size() < limit && !request.getPageToken().isEmpty());
        return List.copyOf(found);
    }

    @Override
    public DeadLetter deadLetter(String topic, int partition, long offset) {
        return deadLetter(topic, "", partition, offset);
    }

    @Override
    public DeadLetter deadLetter(String topic, TopicPartition partition, long offset) {
        return deadLetter(topic, partition.topic(), partition.partition(), offset);
    }

    private DeadLetter deadLetter(String topic, String deadLetterTopic, int partition, long offset) {
        var request = GetDeadLetterRequest.newBuilder()
                .setDeadLetterTopic(deadLetterTopic)
                .setTopic(topic)
                .setPartition(partition)
                .setOffset(offset);
        return QueueResponses.deadLetter(topic, call(QueueServiceGrpc.getGetDeadLetterMethod(), request.build()));
    }

    @Override
    public void redriveDeadLetters(String group, String topic) {
        var request = RedriveDeadLettersRequest.newBuilder().setGroup(group).setTopic(topic);
        call(QueueServiceGrpc.getRedriveDeadLettersMethod(), request.build());
    }

    @Override
    public void purgeDeadLetters(String group, String topic) {
        var request = PurgeDeadLettersRequest.newBuilder().setGroup(group).setTopic(topic);
        call(QueueServiceGrpc.getPurgeDeadLettersMethod(), request.build());
    }

    @Override
    public void redriveDeadLetter(String group, String topic, int partition, long offset) {
        redriveDeadLetter(group, topic, "", partition, offset);
    }

    @Override
    public void redriveDeadLetter(String group, String topic, TopicPartition partition, long offset) {
        redriveDeadLetter(group, topic, partition.topic(), partition.partition(), offset);
    }

    private void redriveDeadLetter(String group, String topic, String deadLetterTopic, int partition, long offset) {
        var request = RedriveDeadLetterRequest.newBuilder()
                .setDeadLetterTopic(deadLetterTopic)
                .setGroup(group)
                .setTopic(topic)
                .setPartition(partition)
                .setOffset(offset);
        call(QueueServiceGrpc.getRedriveDeadLetterMethod(), request.build());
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
        return new OffsetResetCaller(request -> call(QueueServiceGrpc.getResetShareGroupMethod(), request));
    }

    private <ReqT, RespT> RespT call(MethodDescriptor<ReqT, RespT> method, ReqT request) {
        return Futures.await(caller.send(method, request));
    }
}
