package io.millrace.broker.listener.kafka.share;

import io.millrace.broker.listener.kafka.group.GroupCalls;
import io.millrace.broker.listener.kafka.request.KafkaCalls;
import io.millrace.broker.listener.kafka.request.KafkaErrors;
import io.millrace.broker.listener.kafka.request.KafkaRequest;
import io.millrace.broker.listener.kafka.request.TopicIds;
import io.millrace.errors.GroupError;
import io.millrace.protocol.v1.ShareGroupDescription;
import io.millrace.protocol.v1.ShareGroupMember;
import io.millrace.protocol.v1.ShareGroupPartition;
import io.millrace.requests.Apis;
import io.millrace.requests.metadata.MetadataApi;
import io.millrace.requests.request.NamedPartition;
import io.millrace.requests.request.RequestContext;
import io.millrace.requests.share.KafkaShareAdminApi;
import io.millrace.shaded.kafka.common.Uuid;
import io.millrace.shaded.kafka.common.message.DescribeShareGroupOffsetsRequestData;
import io.millrace.shaded.kafka.common.message.DescribeShareGroupOffsetsRequestData.DescribeShareGroupOffsetsRequestGroup;
import io.millrace.shaded.kafka.common.message.DescribeShareGroupOffsetsResponseData;
import io.millrace.shaded.kafka.common.message.DescribeShareGroupOffsetsResponseData.DescribeShareGroupOffsetsResponseGroup;
import io.millrace.shaded.kafka.common.message.DescribeShareGroupOffsetsResponseData.DescribeShareGroupOffsetsResponsePartition;
import io.millrace.shaded.kafka.common.message.DescribeShareGroupOffsetsResponseData.DescribeShareGroupOffsetsResponseTopic;
import io.millrace.shaded.kafka.common.message.ShareGroupDescribeRequestData;
import io.millrace.shaded.kafka.common.message.ShareGroupDescribeResponseData;
import io.millrace.shaded.kafka.common.message.ShareGroupDescribeResponseData.DescribedGroup;
import io.millrace.shaded.kafka.common.message.ShareGroupDescribeResponseData.TopicPartitions;
import io.millrace.shaded.kafka.common.protocol.Errors;
import java.util.ArrayList;
import java.util.HashMap;
import java.util.HashSet;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.Optional;
import java.util.Set;
import java.util.TreeMap;
import java.util.concurrent.CompletionStage;
import java.util.function.Predicate;

/** The handlers of ShareGroupDescribe and DescribeShareGroupOffsets. A repeated group is described once. */
final class ShareDescribeHandlers {
    private final Apis apis;
    private final TopicIds ids;

    ShareDescribeHandlers(Apis apis) {
        this.apis = apis;
        this.ids = new TopicIds(apis.clusterId());
    }

    CompletionStage<ShareGroupDescribeResponseData> describe(ShareGroupDescribeRequestData data, KafkaRequest request) {
        return KafkaCalls.each(
                        request,
                        data.groupIds().stream().distinct(),
                        (name, caller) -> KafkaCalls.call(
                                request,
                                () -> find(name, caller),
                                group -> described(group, data.includeAuthorizedOperations(), request),
                                error -> new DescribedGroup()
                                        .setGroupId(name)
                                        .setErrorCode(GroupCalls.code(error))
                                        .setErrorMessage(request.entryMessage(() -> KafkaErrors.message(error)))))
                .thenApply(new ShareGroupDescribeResponseData()::setGroups);
    }

    private DescribedGroup described(
            KafkaShareAdminApi.FoundGroup found, boolean withOperations, KafkaRequest request) {
        ShareGroupDescription group = found.description();
        DescribedGroup result = new DescribedGroup()
                .setGroupId(group.getGroup())
                .setGroupState(GroupCalls.shareGroupState(group.getMembersCount()))
                .setGroupEpoch(ShareHeartbeatHandler.MEMBER_EPOCH)
                .setAssignmentEpoch(ShareHeartbeatHandler.MEMBER_EPOCH)
                .setAssignorName("simple");
        Map<String, Optional<TopicPartitions>> topics = new HashMap<>();
        for (ShareGroupMember member : group.getMembersList()) {
            var client = Objects.requireNonNull(found.clients().get(member.getMemberId()));
            var described = new ShareGroupDescribeResponseData.Member()
                    .setMemberId(member.getMemberId())
                    .setMemberEpoch(ShareHeartbeatHandler.MEMBER_EPOCH)
                    .setClientId(member.getClientId())
                    .setClientHost(client.host())
                    .setRackId(client.rack().isEmpty() ? null : client.rack())
                    .setSubscribedTopicNames(member.getTopicsList());
            for (String topic : member.getTopicsList()) {
                topics.computeIfAbsent(topic, name -> allPartitions(name, request.context()))
                        .ifPresent(described.assignment().topicPartitions()::add);
            }
            result.members().add(described);
        }
        return withOperations
                ? result.setAuthorizedOperations(
                        GroupCalls.authorizedOperations(apis.access(), group.getGroup(), request))
                : result;
    }

    private Optional<TopicPartitions> allPartitions(String name, RequestContext caller) {
        return apis.metadata()
                .topic(name, caller)
                .map(topic -> new TopicPartitions()
                        .setTopicId(ids.toUuid(topic.id()))
                        .setTopicName(name)
                        .setPartitions(topic.partitions().stream()
                                .map(MetadataApi.PartitionInfo::partition)
                                .toList()));
    }

    CompletionStage<DescribeShareGroupOffsetsResponseData> offsets(
            DescribeShareGroupOffsetsRequestData data, KafkaRequest request) {
        Set<String> seen = new HashSet<>();
        return KafkaCalls.each(
                        request,
                        data.groups().stream().filter(wanted -> seen.add(wanted.groupId())),
                        (wanted, caller) -> KafkaCalls.call(
                                request,
                                () -> find(wanted.groupId(), caller),
                                group -> offsetsOf(group.description(), wanted, caller),
                                error -> error instanceof GroupError.UnknownGroup
                                        ? offsetsOf(ShareGroupDescription.getDefaultInstance(), wanted, caller)
                                        : new DescribeShareGroupOffsetsResponseGroup()
                                                .setGroupId(wanted.groupId())
                                                .setErrorCode(GroupCalls.code(error))
                                                .setErrorMessage(
                                                        request.entryMessage(() -> KafkaErrors.message(error)))))
                .thenApply(new DescribeShareGroupOffsetsResponseData()::setGroups);
    }

    /**
     * Returns the offset -1 for a named partition in which the group has no offset. While one of the group's partitions
     * is unavailable, all lags are -1, which means unknown.
     */
    private DescribeShareGroupOffsetsResponseGroup offsetsOf(
            ShareGroupDescription group, DescribeShareGroupOffsetsRequestGroup wanted, RequestContext caller) {
        Set<NamedPartition> named = new HashSet<>();
        if (wanted.topics() != null) {
            wanted.topics()
                    .forEach(topic ->
                            topic.partitions().forEach(one -> named.add(new NamedPartition(topic.topicName(), one))));
        }
        Map<String, List<DescribeShareGroupOffsetsResponsePartition>> byTopic = new TreeMap<>();
        for (ShareGroupPartition one : group.getPartitionsList()) {
            if (wanted.topics() == null || named.remove(new NamedPartition(one.getTopic(), one.getPartition()))) {
                byTopic.computeIfAbsent(one.getTopic(), absent -> new ArrayList<>())
                        .add(new DescribeShareGroupOffsetsResponsePartition()
                                .setPartitionIndex(one.getPartition())
                                .setStartOffset(one.getStartOffset())
                                .setLeaderEpoch(apis.metadata()
                                        .leader(one.getTopic(), one.getPartition())
                                        .map(MetadataApi.CurrentLeader::epoch)
                                        .orElse(-1))
                                .setLag(group.getCountsAreLowerBounds() ? -1 : one.getBacklog()));
            }
        }
        Predicate<String> visible = apis.access().visibleTopics(caller);
        named.forEach(one -> byTopic.computeIfAbsent(one.topic(), absent -> new ArrayList<>())
                .add(new DescribeShareGroupOffsetsResponsePartition()
                        .setPartitionIndex(one.partition())
                        .setStartOffset(-1)
                        .setErrorCode(visible.test(one.topic()) ? 0 : Errors.TOPIC_AUTHORIZATION_FAILED.code())));
        var result = new DescribeShareGroupOffsetsResponseGroup().setGroupId(wanted.groupId());
        byTopic.forEach((name, partitions) -> result.topics()
                .add(new DescribeShareGroupOffsetsResponseTopic()
                        .setTopicName(name)
                        .setTopicId(Optional.of(name)
                                .filter(visible)
                                .flatMap(allowed -> apis.metadata().topic(allowed, caller))
                                .map(topic -> ids.toUuid(topic.id()))
                                .orElse(Uuid.ZERO_UUID))
                        .setPartitions(partitions)));
        return result;
    }

    private CompletionStage<KafkaShareAdminApi.FoundGroup> find(String group, RequestContext caller) {
        return apis.queues().admin().forKafka().describe(group, caller);
    }
}
