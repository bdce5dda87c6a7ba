package io.millrace.broker.listener.sqs;

import com.fasterxml.jackson.annotation.JsonInclude;
import java.util.List;
import java.util.Objects;
import java.util.concurrent.CompletionStage;
import org.jspecify.annotations.Nullable;

/** The actions GetQueueUrl and ListQueues. */
final class QueueLookupActions {
    record GetQueueUrlRequest(@Nullable String queueName) {}

    record GetQueueUrlResponse(String queueUrl) {}

    record ListQueuesRequest(
            @Nullable String queueNamePrefix,
            @Nullable Integer maxResults,
            @Nullable String nextToken) {}

    /** SQS omits an empty list. */
    record ListQueuesResponse(
            @JsonInclude(JsonInclude.Include.NON_EMPTY) List<String> queueUrls,
            @Nullable String nextToken) {}

    private final QueueResolver queues;

    QueueLookupActions(QueueResolver queues) {
        this.queues = queues;
    }

    List<SqsAction<?>> actions() {
        return List.of(
                SqsAction.query("GetQueueUrl", GetQueueUrlRequest.class, this::getQueueUrl),
                SqsAction.query("ListQueues", ListQueuesRequest.class, this::listQueues));
    }

    private CompletionStage<GetQueueUrlResponse> getQueueUrl(GetQueueUrlRequest request, SqsCall call) {
        return queues.byName(SqsParameters.required("QueueName", request.queueName()), call)
                .thenApply(queue -> new GetQueueUrlResponse(call.queueUrl(queue.name())));
    }

    private CompletionStage<ListQueuesResponse> listQueues(ListQueuesRequest request, SqsCall call) {
        int pageSize = SqsParameters.pageSize(request.maxResults());
        String prefix = Objects.requireNonNullElse(request.queueNamePrefix(), "");
        return queues.list(name -> name.startsWith(prefix), request.nextToken(), pageSize, call)
                .thenApply(page -> new ListQueuesResponse(page.queueUrls(), page.nextToken()));
    }
}
