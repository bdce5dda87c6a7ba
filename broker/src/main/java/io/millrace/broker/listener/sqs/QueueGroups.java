package io.millrace.broker.listener.sqs;

import io.millrace.common.dispatch.Tenant;
import io.millrace.errors.ApiError;
import io.millrace.errors.ApiException;
import io.millrace.errors.GroupError;
import io.millrace.protocol.v1.AlterShareGroupRequest;
import io.millrace.protocol.v1.ShareGroupDescription;
import io.millrace.requests.share.QueueApis;
import java.util.Map;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.CompletionStage;
import java.util.concurrent.Executor;

/**
 * The access to the share groups of queues. Thread-safe.
 *
 * <p>A topic and its group cannot change atomically. A group can be missing, or be left over from a deleted topic of
 * the same name. To detect that, CreateQueue gives the topic a <i>stamp</i>, which is the setting
 * {@code sqs.created.seconds}. It copies the stamp to the group together with the queue's attributes. The queue is
 * complete if the two stamps are equal. A topic that another protocol has created has no stamp, and is always complete.
 *
 * <p>To compare the stamps, read the group first. Otherwise, the queue could be recreated between the two reads, and
 * the caller would overwrite the new queue's group with the stamp of the deleted topic.
 */
final class QueueGroups {
    static final String STAMP = SqsQueue.CREATED_SECONDS;
    static final String NO_STAMP = "0";

    private final QueueApis apis;
    private final QueueResolver queues;

    QueueGroups(QueueApis apis, QueueResolver queues) {
        this.apis = apis;
        this.queues = queues;
    }

    /** Returns the executor for the later steps of the call that this thread is running. */
    Executor executorOfCall() {
        return Tenant.current().on(apis.executor());
    }

    /** Returns a queue's group, which has no settings if it does not exist. Requires {@code DESCRIBE} on the group. */
    CompletionStage<ShareGroupDescription> describe(String queue, SqsCall call) {
        return apis.admin()
                .describePositions(queue, call.caller())
                .exceptionallyCompose(thrown -> is(GroupError.UnknownGroup.class, thrown)
                        ? CompletableFuture.completedFuture(ShareGroupDescription.getDefaultInstance())
                        : CompletableFuture.failedFuture(thrown));
    }

    /** Fails unless the attributes name no dead-letter queue, or one that exists and accepts dead letters. */
    CompletionStage<?> checkDeadLetterQueue(QueueAttributes attributes, SqsCall call) {
        String name = attributes.deadLetterQueue().orElse(null);
        if (name == null) {
            return CompletableFuture.completedFuture(attributes);
        }
        return queues.current(name, call)
                .exceptionallyCompose(thrown -> CompletableFuture.failedFuture(
                        isMissingQueue(thrown)
                                ? RedrivePolicy.invalid("the dead-letter queue '" + name + "' does not exist")
                                : thrown))
                .thenAccept(target -> {
                    if (!Boolean.parseBoolean(target.settings().get(QueueAttributes.ACCEPTS_DEAD_LETTERS))) {
                        throw RedrivePolicy.invalid("the topic '" + name + "' does not accept dead letters; set "
                                + QueueAttributes.ACCEPTS_DEAD_LETTERS + "=true on it");
                    }
                });
    }

    static boolean exists(ShareGroupDescription group) {
        return group.getSettingsCount() > 0;
    }

    static String stampOf(Map<String, String> settings) {
        return settings.getOrDefault(STAMP, NO_STAMP);
    }

    /** Returns a stamp for a new queue. It differs from that of a leftover group, even within the same second. */
    static String newStamp(ShareGroupDescription group) {
        long seconds = System.currentTimeMillis() / 1000;
        return String.valueOf(stampOf(group.getSettingsMap()).equals(String.valueOf(seconds)) ? seconds + 1 : seconds);
    }

    /** Returns whether CreateQueue has created the topic, but has not configured its group yet. */
    static boolean isIncomplete(SqsQueue queue, Map<String, String> groupSettings) {
        String stamp = stampOf(queue.settings());
        return !stamp.equals(NO_STAMP) && !stamp.equals(stampOf(groupSettings));
    }

    /** Returns the settings with which the group of a queue starts. */
    static Map<String, String> defaults(String queue) {
        return SqsQueue.isFifo(queue) ? Map.of("defaults", "sqs", "ordering", "key") : Map.of("defaults", "sqs");
    }

    /** Returns the request that creates a group as the first ReceiveMessage would. */
    static AlterShareGroupRequest.Builder creation(String queue) {
        return AlterShareGroupRequest.newBuilder().setGroup(queue).putAllSettings(defaults(queue));
    }

    /**
     * Returns the request that gives the group of a new queue its settings. The group of an earlier queue loses all of
     * its own. A group without a stamp keeps the others, because an operator may have prepared it.
     */
    static AlterShareGroupRequest initialization(
            String queue, String stamp, ShareGroupDescription group, QueueAttributes attributes) {
        AlterShareGroupRequest.Builder request = creation(queue)
                .putSettings(STAMP, stamp)
                .putAllSettings(attributes.groupSettings())
                .addAllReset(attributes.groupResets())
                .addReset("auto.offset.reset"); // Any other start would skip the first messages.
        if (!stampOf(group.getSettingsMap()).equals(NO_STAMP)) {
            request.clearReset()
                    .addAllReset(group.getSettingsMap().keySet().stream()
                            .filter(name -> !request.containsSettings(name))
                            .toList());
        }
        return request.build();
    }

    /** Returns the request that applies attributes, and initializes the group if necessary. */
    static AlterShareGroupRequest change(SqsQueue queue, ShareGroupDescription group, QueueAttributes attributes) {
        if (isIncomplete(queue, group.getSettingsMap())) {
            return initialization(queue.name(), stampOf(queue.settings()), group, attributes);
        }
        var request =
                exists(group) ? AlterShareGroupRequest.newBuilder().setGroup(queue.name()) : creation(queue.name());
        if (stampOf(group.getSettingsMap()).equals(NO_STAMP)) {
            request.putSettings(STAMP, newStamp(group));
        }
        return request.putAllSettings(attributes.groupSettings())
                .addAllReset(attributes.groupResets())
                .build();
    }

    static boolean is(Class<? extends ApiError> type, Throwable thrown) {
        return ApiException.unwrap(thrown) instanceof ApiException known && type.isInstance(known.error());
    }

    static boolean isMissingQueue(Throwable thrown) {
        return ApiException.unwrap(thrown) instanceof SqsException known
                && known.error() == SqsError.QUEUE_DOES_NOT_EXIST;
    }
}
