package io.millrace.broker.listener.sqs;

import com.fasterxml.jackson.annotation.JsonInclude;
import io.millrace.requests.admin.AdminApi;
import java.util.List;
import java.util.Objects;
import java.util.concurrent.CompletionStage;
import org.jspecify.annotations.Nullable;

/** The actions GetQueueUrl and ListQueues. */
final class QueueLookupActions {
    private static final int PAGE_SIZE_MAX = 1_000;

    record GetQueueUrlRequest(@Nullable String queueName) {}

    record GetQueueUrlResponse(String queueUrl) {}

    record ListQueuesRequest(
            @Nullable String queueNamePrefix, @Nullable Integer maxResults, @Nullable String nextToken) {}

    /** SQS omits an empty list. */
    record ListQueuesResponse(
            @JsonInclude(JsonInclude.Include.NON_EMPTY) List<String> queueUrls, @Nullable String nextToken) {}

    private final AdminApi admin;
    private final QueueResolver queues;

    QueueLookupActions(AdminApi admin, QueueResolver queues) {
        this.admin = admin;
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

    /** The token is the last name of the previous page. */
    private CompletionStage<ListQueuesResponse> listQueues(ListQueuesRequest request, SqsCall call) {
        int pageSize = SqsParameters.inRange(
                "MaxResults", Objects.requireNonNullElse(request.maxResults(), PAGE_SIZE_MAX), 1, PAGE_SIZE_MAX);
        String prefix = Objects.requireNonNullElse(request.queueNamePrefix(), "");
        String after = Objects.requireNonNullElse(request.nextToken(), "");
        return admin.listTopicNames(name -> name.startsWith(prefix), after, pageSize + 1, call.caller())
                .thenApply(names -> new ListQueuesResponse(
                        names.stream().limit(pageSize).map(call::queueUrl).toList(),
                        names.size() > pageSize ? names.get(pageSize - 1) : null));
    }
}
