package io.millrace.requests.share;

import static io.millrace.coordinator.share.protocol.ShareMessages.command;

import io.millrace.controller.metadata.FeatureRange;
import io.millrace.coordinator.format.ShareCommand;
import io.millrace.coordinator.format.ShareReply;
import io.millrace.coordinator.runtime.CommonMessages;
import io.millrace.coordinator.share.protocol.ShareSettings;
import io.millrace.errors.ApiException;
import io.millrace.errors.GroupError;
import io.millrace.protocol.PartitionKey;
import io.millrace.requests.request.RequestContext;
import java.util.List;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.CompletionStage;
import java.util.function.Function;

/**
 * The queries about a <i>dead-letter queue</i>, a topic that groups name in {@code dead.letter.topic}. A letter
 * in it is open until the share group of the same name has finished it. Without that group, all letters are open.
 */
public final class DeadLetterQueues {
    private DeadLetterQueues() {}

    /** Returns which of these letters are open. The caller must be allowed to describe the queue's group. */
    public static CompletionStage<ShareReply.Unfinished> openLetters(
            ShareBackend backend, String queue, PartitionKey partition, List<Long> offsets, RequestContext caller) {
        requireFeatureLevel(backend);
        ShareCommand.Builder command = command(queue);
        command.getDescribeBuilder()
                .getMessagesBuilder()
                .setPartition(CommonMessages.encode(partition))
                .addAllOffsets(offsets);
        return backend.coordinators(caller)
                .send(command, backend.deadline(caller))
                .thenApply(reply -> reply.getDescribed().getUnfinished())
                .exceptionallyCompose(withoutGroup(ShareReply.Unfinished.newBuilder()
                        .addAllWaitingOffsets(offsets)
                        .build()));
    }

    /** Returns a handler that replaces {@code UNKNOWN_GROUP} with a result. */
    static <T> Function<Throwable, CompletionStage<T>> withoutGroup(T result) {
        return thrown -> ApiException.unwrap(thrown) instanceof ApiException known
                        && known.error() instanceof GroupError.UnknownGroup
                ? CompletableFuture.completedFuture(result)
                : CompletableFuture.failedFuture(thrown);
    }

    static void requireFeatureLevel(ShareBackend backend) {
        int level = backend.topics().metadata().featureLevel();
        if (level < FeatureRange.RELEASE_5_LEVEL) {
            throw ShareSettings.featureLevelTooLow(
                    "listing or redriving a dead-letter queue", FeatureRange.RELEASE_5_LEVEL, level);
        }
    }
}
