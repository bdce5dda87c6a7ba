package io.millrace.broker.listener.kafka.share;

import io.millrace.broker.listener.kafka.group.GroupCalls;
import io.millrace.broker.listener.kafka.request.KafkaCalls;
import io.millrace.broker.listener.kafka.request.KafkaErrors;
import io.millrace.broker.listener.kafka.request.KafkaRequest;
import io.millrace.broker.listener.kafka.request.TopicIds;
import io.millrace.errors.ApiException;
import io.millrace.protocol.security.Operation;
import io.millrace.protocol.security.Resource;
import io.millrace.requests.Apis;
import io.millrace.requests.request.AccessControl;
import io.millrace.requests.share.ShareOffsetsApi;
import io.millrace.requests.share.ShareOffsetsApi.ResettableTopic;
import io.millrace.shaded.kafka.common.message.AlterShareGroupOffsetsRequestData;
import io.millrace.shaded.kafka.common.message.AlterShareGroupOffsetsResponseData;
import io.millrace.shaded.kafka.common.message.AlterShareGroupOffsetsResponseData.AlterShareGroupOffsetsResponsePartition;
import io.millrace.shaded.kafka.common.message.AlterShareGroupOffsetsResponseData.AlterShareGroupOffsetsResponseTopic;
import io.millrace.shaded.kafka.common.message.DeleteShareGroupOffsetsRequestData;
import io.millrace.shaded.kafka.common.message.DeleteShareGroupOffsetsResponseData;
import io.millrace.shaded.kafka.common.message.DeleteShareGroupOffsetsResponseData.DeleteShareGroupOffsetsResponseTopic;
import io.millrace.shaded.kafka.common.protocol.Errors;
import java.util.ArrayList;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import java.util.concurrent.CompletionStage;

/** The handlers of AlterShareGroupOffsets and DeleteShareGroupOffsets. Thread-safe. */
final class ShareOffsetHandlers {
    private final AccessControl access;
    private final ShareOffsetsApi api;
    private final TopicIds ids;

    ShareOffsetHandlers(Apis apis) {
        this.access = apis.access();
        this.api = apis.queues().offsets();
        this.ids = new TopicIds(apis.clusterId());
    }

    CompletionStage<AlterShareGroupOffsetsResponseData> alter(
            AlterShareGroupOffsetsRequestData data, KafkaRequest request) {
        return KafkaCalls.call(
                request,
                () -> alterValid(data, request),
                response -> response,
                error -> new AlterShareGroupOffsetsResponseData()
                        .setErrorCode(GroupCalls.code(error))
                        .setErrorMessage(KafkaErrors.message(error)));
    }

    private CompletionStage<AlterShareGroupOffsetsResponseData> alterValid(
            AlterShareGroupOffsetsRequestData data, KafkaRequest request) {
        access.require(request.context(), Operation.READ, Resource.group(data.groupId()));
        var response = new AlterShareGroupOffsetsResponseData();
        List<ShareOffsetsApi.NewStart> offsets = new ArrayList<>();
        for (var wanted : data.topics()) {
            var result = new AlterShareGroupOffsetsResponseTopic().setTopicName(wanted.topicName());
            try {
                ResettableTopic topic = api.resettableTopic(wanted.topicName(), request.context());
                result.setTopicId(ids.toUuid(topic.id()));
                for (var partition : wanted.partitions()) {
                    int index = partition.partitionIndex();
                    boolean exists = index >= 0 && index < topic.partitions();
                    if (exists) {
                        offsets.add(new ShareOffsetsApi.NewStart(topic, index, partition.startOffset()));
                    }
                    result.partitions()
                            .add(outcome(index, exists ? Errors.NONE : Errors.UNKNOWN_TOPIC_OR_PARTITION, request));
                }
            } catch (ApiException e) {
                Errors error = KafkaErrors.of(e.error());
                wanted.partitions()
                        .forEach(it -> result.partitions().add(outcome(it.partitionIndex(), error, request)));
            }
            response.responses().add(result);
        }
        return api.alter(data.groupId(), offsets, request.context()).thenApply(done -> response);
    }

    private static AlterShareGroupOffsetsResponsePartition outcome(int index, Errors error, KafkaRequest request) {
        return new AlterShareGroupOffsetsResponsePartition()
                .setPartitionIndex(index)
                .setErrorCode(error.code())
                .setErrorMessage(error == Errors.NONE ? null : request.entryMessage(error::message));
    }

    CompletionStage<DeleteShareGroupOffsetsResponseData> delete(
            DeleteShareGroupOffsetsRequestData data, KafkaRequest request) {
        return KafkaCalls.call(
                request,
                () -> deleteValid(data, request),
                new DeleteShareGroupOffsetsResponseData()::setResponses,
                error -> new DeleteShareGroupOffsetsResponseData()
                        .setErrorCode(GroupCalls.code(error))
                        .setErrorMessage(KafkaErrors.message(error)));
    }

    private CompletionStage<List<DeleteShareGroupOffsetsResponseTopic>> deleteValid(
            DeleteShareGroupOffsetsRequestData data, KafkaRequest request) {
        access.require(request.context(), Operation.DELETE, Resource.group(data.groupId()));
        List<DeleteShareGroupOffsetsResponseTopic> results = new ArrayList<>();
        Map<String, ResettableTopic> topics = new LinkedHashMap<>();
        for (var wanted : data.topics()) {
            try {
                topics.put(wanted.topicName(), api.resettableTopic(wanted.topicName(), request.context()));
            } catch (ApiException e) {
                results.add(new DeleteShareGroupOffsetsResponseTopic()
                        .setTopicName(wanted.topicName())
                        .setErrorCode(KafkaErrors.of(e.error()).code())
                        .setErrorMessage(request.entryMessage(() -> KafkaErrors.message(e.error()))));
            }
        }
        return api.delete(data.groupId(), topics.values(), request.context()).thenApply(known -> {
            for (ResettableTopic topic : topics.values()) {
                var result = new DeleteShareGroupOffsetsResponseTopic().setTopicName(topic.name());
                results.add(
                        known.contains(topic.id())
                                ? result.setTopicId(ids.toUuid(topic.id()))
                                : result.setErrorCode(Errors.UNKNOWN_TOPIC_OR_PARTITION.code())
                                        .setErrorMessage("The group has no start offsets in this topic."));
            }
            return results;
        });
    }
}
