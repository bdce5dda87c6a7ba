package io.millrace.requests.admin;

import io.millrace.controller.metadata.TopicMetadata;
import io.millrace.controller.metadata.TopicSettings;
import io.millrace.errors.RequestError;
import io.millrace.node.config.TopicSettingsCache;
import io.millrace.node.routing.PartitionGateway;
import io.millrace.node.routing.PartitionRequest;
import io.millrace.node.routing.PartitionTarget;
import io.millrace.partition.replica.api.PartitionReply;
import io.millrace.protocol.TopicName;
import io.millrace.protocol.security.Operation;
import io.millrace.protocol.security.Resource;
import io.millrace.protocol.v1.DeleteRecordsRequest;
import io.millrace.protocol.v1.DeleteRecordsResponse;
import io.millrace.requests.metadata.TopicLookup;
import io.millrace.requests.request.AccessControl;
import io.millrace.requests.request.RequestContext;
import io.millrace.requests.request.RequestTimeouts;
import java.util.Map;
import java.util.concurrent.CompletionStage;

/**
 * The DeleteRecords operation, which asks a partition's leader to advance the log start offset
 * (docs/dev/partitions.md#retention).
 */
public final class RecordDeletion {
    private final AccessControl access;
    private final TopicLookup topics;
    private final PartitionGateway gateway;
    private final RequestTimeouts timeouts;
    private final TopicSettingsCache parsedSettings = new TopicSettingsCache();

    public RecordDeletion(
            AccessControl access, TopicLookup topics, PartitionGateway gateway, RequestTimeouts timeouts) {
        this.access = access;
        this.topics = topics;
        this.gateway = gateway;
        this.timeouts = timeouts;
    }

    CompletionStage<DeleteRecordsResponse> deleteRecords(DeleteRecordsRequest request, RequestContext context) {
        return access.change(
                context,
                Operation.DELETE,
                Resource.topic(request.getTopic()),
                "delete-records",
                Map.of("partition", request.getPartition(), "beforeOffset", request.getBeforeOffset()),
                () -> delete(request, context));
    }

    private CompletionStage<DeleteRecordsResponse> delete(DeleteRecordsRequest request, RequestContext context) {
        access.requireWritable(context);
        if (TopicName.isInternal(request.getTopic())) {
            throw new RequestError.InvalidRequest("topic", "records cannot be deleted from internal topics")
                    .asException();
        }
        TopicMetadata topic = topics.topic(request.getTopic());
        PartitionTarget target = topics.partition(topic, request.getPartition());
        TopicSettings settings = parsedSettings.of(topic);
        if (settings.isCompacted() && !settings.hasRetention()) {
            throw new RequestError.PolicyViolation("Cannot delete records from topic " + topic.name()
                            + ", because its cleanup.policy is compact. Set it to compact,delete first")
                    .asException();
        }
        long deadline = gateway.nowMillis() + timeouts.timeoutMillis(context);
        return gateway.as(access.owner(context), context.listener())
                .send(target, new PartitionRequest.DeleteRecords(request.getBeforeOffset()), deadline)
                .response()
                .thenApply(reply -> DeleteRecordsResponse.newBuilder()
                        .setLogStartOffset(((PartitionReply.Offsets) reply).logStartOffset())
                        .build());
    }
}
