package io.millrace.broker.listener.sqs;

import io.millrace.requests.admin.AdminApi;
import io.millrace.requests.admin.TopicSummary;
import java.util.List;
import java.util.Objects;
import java.util.Optional;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.CompletionStage;
import java.util.function.Predicate;
import org.jspecify.annotations.Nullable;

/**
 * The lookup of queues. It requires {@code DESCRIBE} on the topic, which the rights to read and to write imply. The
 * lookup of one queue can fail with {@code QueueDoesNotExist}. Thread-safe.
 */
final class QueueResolver {
    /** @param nextToken the last name of this page, or null if no page follows */
    record Page(List<String> queueUrls, @Nullable String nextToken) {}

    private final AdminApi admin;

    QueueResolver(AdminApi admin) {
        this.admin = admin;
    }

    /** Returns the last segment of a queue's URL. The rest is ignored, so a URL from any broker or proxy is valid. */
    static String nameOf(@Nullable String queueUrl) {
        String url = SqsParameters.required("QueueUrl", queueUrl);
        int end = url.endsWith("/") ? url.length() - 1 : url.length();
        return url.substring(url.lastIndexOf('/', end - 1) + 1, end);
    }

    CompletionStage<SqsQueue> byUrl(@Nullable String queueUrl, SqsCall call) {
        return byName(nameOf(queueUrl), call);
    }

    /**
     * Finds a queue in this broker's metadata. If it is not there, the lookup waits for current metadata, because
     * another broker may just have created the queue.
     */
    CompletionStage<SqsQueue> byName(String name, SqsCall call) {
        return admin.findTopic(name, false, call.caller())
                .thenCompose(known -> known.isPresent()
                        ? CompletableFuture.completedFuture(queue(name, known))
                        : current(name, call));
    }

    /** Finds a queue with all changes that any broker has acknowledged. That costs a request to the metadata leader. */
    CompletionStage<SqsQueue> current(String name, SqsCall call) {
        return admin.findTopic(name, true, call.caller()).thenApply(topic -> queue(name, topic));
    }

    /** Returns a page of the selected queues that the caller may describe, in the order of their names. */
    CompletionStage<Page> list(Predicate<String> isSelected, @Nullable String token, int pageSize, SqsCall call) {
        return admin.listTopicNames(isSelected, Objects.requireNonNullElse(token, ""), pageSize + 1, call.caller())
                .thenApply(names -> new Page(
                        names.stream().limit(pageSize).map(call::queueUrl).toList(),
                        names.size() > pageSize ? names.get(pageSize - 1) : null));
    }

    private static SqsQueue queue(String name, Optional<TopicSummary> found) {
        return found.map(topic ->
                        new SqsQueue(name, topic.id(), topic.partitions(), topic.settings(), topic.featureLevel()))
                .orElseThrow(() -> SqsError.QUEUE_DOES_NOT_EXIST.exception("The queue '" + name + "' does not exist."));
    }
}
