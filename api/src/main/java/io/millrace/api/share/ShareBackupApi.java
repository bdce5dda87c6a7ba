package io.millrace.api.share;

import io.millrace.api.group.GroupRequestValidator;
import io.millrace.api.request.RequestContext;
import io.millrace.controller.metadata.TopicMetadata;
import io.millrace.coordinator.share.DeadLetterHeaders;
import io.millrace.coordinator.share.state.MessageLocation;
import io.millrace.coordinator.share.state.PortableShareState;
import io.millrace.coordinator.share.state.ShareEffect;
import io.millrace.coordinator.share.state.ShareLimits;
import io.millrace.node.error.ApiError;
import io.millrace.protocol.PartitionKey;
import io.millrace.protocol.TopicName;
import io.millrace.protocol.v1.ExportShareGroupRequest;
import io.millrace.protocol.v1.ExportShareGroupResponse;
import io.millrace.protocol.v1.ImportStateResponse;
import io.millrace.protocol.v1.ShareGroupBackup;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.concurrent.CompletionStage;
import java.util.stream.LongStream;

/** The share-group operations of {@code backup.proto}. They convert between topic ids and names. Thread-safe. */
public final class ShareBackupApi {
    private static final int REDRIVE_PARTITION = -1;
    private static final int FAILURE_LENGTH_MAX = 1_024;

    private final ShareBackend backend;

    ShareBackupApi(ShareBackend backend) {
        this.backend = backend;
    }

    public CompletionStage<ExportShareGroupResponse> exportShareGroup(
            ExportShareGroupRequest request, RequestContext caller) {
        String group = request.getGroup();
        return backend.access().asSuperUser(caller, "export-share-group", Map.of("group", group), () -> {
            GroupRequestValidator.checkName("group", group);
            return backend.coordinators()
                    .exportState(group, request.getAfter(), backend.deadline(caller))
                    .thenApplyAsync(
                            page -> ExportShareGroupResponse.newBuilder()
                                    .setState(toProto(page.state()).setGroup(group))
                                    .setPageEnd(page.pageEnd())
                                    .setGroupEnd(page.groupEnd())
                                    .build(),
                            backend.executor());
        });
    }

    public CompletionStage<ImportStateResponse> importShareGroup(ShareGroupBackup request, RequestContext caller) {
        String group = request.getGroup();
        return backend.access().asSuperUser(caller, "import-share-group", Map.of("group", group), () -> {
            GroupRequestValidator.checkName("group", group);
            check(
                    request.getMessagesCount() <= PortableShareState.MESSAGES_MAX,
                    "messages",
                    "must have at most " + PortableShareState.MESSAGES_MAX + " elements");
            var state = new PortableShareState(
                    request.getSettingsMap(),
                    request.getCursorsList().stream().map(this::cursor).toList(),
                    request.getMessagesList().stream().map(this::message).toList());
            return backend.coordinators()
                    .importState(group, state, backend.deadline(caller))
                    .thenApply(done -> ImportStateResponse.newBuilder()
                            .setKeptExisting(done.keptExisting())
                            .build());
        });
    }

    private ShareGroupBackup.Builder toProto(PortableShareState state) {
        ShareGroupBackup.Builder backup = ShareGroupBackup.newBuilder().putAllSettings(state.settings());
        for (PortableShareState.Cursor cursor : state.cursors()) {
            backup.addCursorsBuilder()
                    .setTopic(nameOf(cursor.key()))
                    .setPartition(cursor.key().partition())
                    .setPosition(cursor.position())
                    .setDeadLettered(cursor.deadLettered())
                    .setRedriveEnd(cursor.redriveEnd())
                    .setResolvedEnd(cursor.resolvedEnd())
                    .addAllRedrivenOffsets(cursor.redrivenOffsets());
        }
        for (PortableShareState.Unfinished message : state.messages()) {
            MessageLocation location = message.location();
            var added = backup.addMessagesBuilder()
                    .setTopic(nameOf(location.partition()))
                    .setPartition(location.partition().partition())
                    .setOffset(location.offset())
                    .setKeyHash(message.keyHash())
                    .setTimestampMillis(message.timestampMillis())
                    .setSizeBytes(message.sizeBytes())
                    .setDeliveries(message.deliveries())
                    .setRetryAtMillis(message.retryAtMillis());
            message.failure().ifPresent(added::setFailure);
            if (location.redriven()) {
                added.setDeadLetterOffset(location.deadLetterOffset());
            }
        }
        return backup;
    }

    private String nameOf(PartitionKey partition) {
        return backend.topics()
                .topicWithId(partition.topicId())
                .orElseThrow(
                        () -> new ApiError.CoordinatorUnavailable("a topic of the group is being created or deleted")
                                .asException())
                .name();
    }

    private PortableShareState.Cursor cursor(ShareGroupBackup.Cursor cursor) {
        boolean redrives = cursor.getPartition() == REDRIVE_PARTITION;
        check(cursor.getPosition() >= (redrives ? 0 : ShareEffect.UNDECIDED), "cursors", "a position is negative");
        check(
                cursor.getRedrivenOffsetsCount() <= ShareLimits.SINGLE_REDRIVES_MAX,
                "redriven_offsets",
                "must have at most " + ShareLimits.SINGLE_REDRIVES_MAX + " elements");
        long topicId =
                keyOf(cursor.getTopic(), redrives ? 0 : cursor.getPartition()).topicId();
        return new PortableShareState.Cursor(
                new PartitionKey(topicId, cursor.getPartition()),
                redrives ? deadLetterTopicId(cursor.getTopic()) : 0,
                cursor.getPosition(),
                cursor.getDeadLettered(),
                cursor.getRedriveEnd(),
                cursor.getResolvedEnd(),
                redrives ? cursor.getRedrivenOffsetsList() : List.of());
    }

    private PortableShareState.Unfinished message(ShareGroupBackup.Unfinished message) {
        check(
                LongStream.of(
                                message.getOffset(),
                                message.getDeadLetterOffset(),
                                message.getTimestampMillis(),
                                message.getSizeBytes(),
                                message.getDeliveries())
                        .allMatch(number -> number >= 0),
                "messages",
                "a number is negative");
        check(
                message.getFailure().length() <= FAILURE_LENGTH_MAX,
                "failure",
                "must have at most " + FAILURE_LENGTH_MAX + " characters");
        return new PortableShareState.Unfinished(
                new MessageLocation(
                        keyOf(message.getTopic(), message.getPartition()),
                        message.getOffset(),
                        message.hasDeadLetterOffset() ? deadLetterTopicId(message.getTopic()) : 0,
                        message.getDeadLetterOffset()),
                message.getKeyHash(),
                message.getTimestampMillis(),
                message.getSizeBytes(),
                message.getDeliveries(),
                message.getRetryAtMillis(),
                message.hasFailure() ? Optional.of(message.getFailure()) : Optional.empty());
    }

    private long deadLetterTopicId(String topic) {
        return keyOf(DeadLetterHeaders.topicOf(topic), 0).topicId();
    }

    private PartitionKey keyOf(String name, int partition) {
        check(!TopicName.isInternal(name), "topic", "a share group cannot read an internal topic");
        TopicMetadata topic = backend.topics().topic(name);
        return new PartitionKey(
                topic.id(), backend.topics().partition(topic, partition).partition());
    }

    private static void check(boolean condition, String field, String rule) {
        if (!condition) {
            throw new ApiError.InvalidRequest(field, rule).asException();
        }
    }
}
