package io.millrace.broker.listener.sqs;

import com.fasterxml.jackson.annotation.JsonInclude;
import com.fasterxml.jackson.annotation.JsonProperty;
import io.millrace.protocol.Base64Text;
import io.millrace.protocol.v1.CancelDeadLetterTaskRequest;
import io.millrace.protocol.v1.DeadLetterTask;
import io.millrace.protocol.v1.ListDeadLetterTasksRequest;
import io.millrace.requests.share.DeadLetterTaskApi;
import java.util.Base64;
import java.util.List;
import java.util.Objects;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.CompletionStage;
import java.util.concurrent.Executor;
import org.jspecify.annotations.Nullable;

/**
 * The actions StartMessageMoveTask, ListMessageMoveTasks and CancelMessageMoveTask. A move task is a
 * {@link DeadLetterTask}, so these actions also show and cancel the redrives of {@code millrace dlq}.
 */
final class MoveTaskActions {
    private static final int MESSAGES_PER_SECOND_MAX = 500;
    private static final int RESULTS_MAX = 10;

    record StartRequest(
            @Nullable String sourceArn,
            @Nullable String destinationArn,
            @Nullable Integer maxNumberOfMessagesPerSecond) {}

    record StartResponse(String taskHandle) {}

    record ListRequest(@Nullable String sourceArn, @Nullable Integer maxResults) {}

    record ListResponse(
            @JsonInclude(JsonInclude.Include.NON_EMPTY) List<Entry> results) {}

    /** @param taskHandle null unless the task is running */
    record Entry(
            @Nullable String taskHandle,
            String status,
            String sourceArn,
            @Nullable String destinationArn,
            @Nullable Integer maxNumberOfMessagesPerSecond,
            long approximateNumberOfMessagesMoved,
            long approximateNumberOfMessagesToMove,
            @Nullable String failureReason,
            long startedTimestamp) {}

    record CancelRequest(@Nullable String taskHandle) {}

    record CancelResponse(long approximateNumberOfMessagesMoved) {}

    /** The content of a {@code TaskHandle}, which is JSON in Base64, as in SQS. */
    record Handle(
            @JsonProperty("taskId") @Nullable String id,
            @JsonProperty("sourceArn") @Nullable String arn) {
        String encode() {
            return Base64.getEncoder().encodeToString(SqsJson.write(this));
        }

        static Handle decode(String text) {
            try {
                Handle handle = SqsJson.read(Base64Text.decode(text), Handle.class);
                return new Handle(SqsParameters.required("id", handle.id), SqsParameters.required("arn", handle.arn));
            } catch (IllegalArgumentException | SqsException _) {
                throw SqsParameters.invalid("Value for parameter TaskHandle is invalid.");
            }
        }
    }

    private final DeadLetterTaskApi tasks;
    private final QueueResolver queues;
    private final QueueGroups groups;

    MoveTaskActions(DeadLetterTaskApi tasks, QueueResolver queues, QueueGroups groups) {
        this.tasks = tasks;
        this.queues = queues;
        this.groups = groups;
    }

    List<SqsAction<?>> actions() {
        return List.of(
                SqsAction.change("StartMessageMoveTask", StartRequest.class, this::start),
                SqsAction.query("ListMessageMoveTasks", ListRequest.class, this::list),
                SqsAction.change("CancelMessageMoveTask", CancelRequest.class, this::cancel));
    }

    private CompletionStage<StartResponse> start(StartRequest request, SqsCall call) {
        Integer limit = request.maxNumberOfMessagesPerSecond();
        int rate = limit == null
                ? 0
                : SqsParameters.inRange("MaxNumberOfMessagesPerSecond", limit, 1, MESSAGES_PER_SECOND_MAX);
        String sourceArn = SqsParameters.required("SourceArn", request.sourceArn());
        String destinationArn = Objects.requireNonNullElse(request.destinationArn(), "");
        CompletionStage<String> source = find("SourceArn", sourceArn, call);
        CompletionStage<String> destination = destinationArn.isEmpty()
                ? CompletableFuture.completedFuture("")
                : find("DestinationArn", destinationArn, call);
        Executor executor = groups.executorOfCall();
        return source.thenCompose(from -> destination.thenComposeAsync(
                        to -> {
                            if (!to.isEmpty() && SqsQueue.isFifo(from) != SqsQueue.isFifo(to)) {
                                throw SqsParameters.invalid(
                                        "The source and the destination must both be FIFO queues, or both be standard"
                                                + " queues.");
                            }
                            return tasks.moveAll(from, to, rate, call.caller());
                        },
                        executor))
                .thenApply(task -> new StartResponse(new Handle(task.getId(), sourceArn).encode()));
    }

    private CompletionStage<ListResponse> list(ListRequest request, SqsCall call) {
        int count = SqsParameters.inRange(
                "MaxResults", Objects.requireNonNullElse(request.maxResults(), 1), 1, RESULTS_MAX);
        String sourceArn = SqsParameters.required("SourceArn", request.sourceArn());
        return movesOf(sourceArn, call)
                .thenApply(all -> new ListResponse(all.stream()
                        .limit(count)
                        .map(task -> toEntry(task, sourceArn))
                        .toList()));
    }

    private CompletionStage<CancelResponse> cancel(CancelRequest request, SqsCall call) {
        Handle handle = Handle.decode(SqsParameters.required("TaskHandle", request.taskHandle()));
        return movesOf(Objects.requireNonNull(handle.arn()), call)
                .thenApply(all -> all.stream()
                        .filter(task -> task.getId().equals(handle.id()))
                        .findFirst()
                        .orElseThrow(() -> SqsError.RESOURCE_NOT_FOUND.exception("Task does not exist.")))
                .thenComposeAsync(
                        task -> tasks.cancelTask(
                                CancelDeadLetterTaskRequest.newBuilder()
                                        .setDeadLetterTopic(task.getDeadLetterTopic())
                                        .setId(task.getId())
                                        .build(),
                                call.caller()),
                        groups.executorOfCall())
                .thenApply(task -> new CancelResponse(task.getFinished()));
    }

    /** Returns the tasks of a queue, newest first and without the purges. */
    private CompletionStage<List<DeadLetterTask>> movesOf(String sourceArn, SqsCall call) {
        return find("SourceArn", sourceArn, call)
                .thenComposeAsync(
                        name -> tasks.listTasks(
                                ListDeadLetterTasksRequest.newBuilder()
                                        .setDeadLetterTopic(name)
                                        .build(),
                                call.caller()),
                        groups.executorOfCall())
                .thenApply(listed -> listed.getTasksList().stream()
                        .filter(task -> !task.getPurge())
                        .toList());
    }

    /** Returns the name of the queue with an ARN. */
    private CompletionStage<String> find(String parameter, String arn, SqsCall call) {
        String name = SqsQueue.nameInArn(arn)
                .orElseThrow(() -> SqsParameters.invalid(parameter + " is '" + arn + "', but must be a QueueArn."));
        return queues.byName(name, call)
                .thenApply(SqsQueue::name)
                .exceptionallyCompose(thrown -> CompletableFuture.failedFuture(
                        QueueGroups.isMissingQueue(thrown)
                                ? SqsError.RESOURCE_NOT_FOUND.exception("The resource that you specified for the "
                                        + parameter + " parameter doesn't exist.")
                                : thrown));
    }

    /** The destination has the region and the account with which the caller has named the source. */
    private static Entry toEntry(DeadLetterTask task, String sourceArn) {
        String arnPrefix = sourceArn.substring(0, sourceArn.lastIndexOf(':') + 1);
        boolean isRunning = task.getStatus() == DeadLetterTask.Status.RUNNING;
        return new Entry(
                isRunning ? new Handle(task.getId(), sourceArn).encode() : null,
                task.getStatus().name(),
                sourceArn,
                task.getDestination().isEmpty() ? null : arnPrefix + task.getDestination(),
                task.getMessagesPerSecond() == 0 ? null : task.getMessagesPerSecond(),
                task.getFinished(),
                task.getBacklogAtStart(),
                task.getStatus() == DeadLetterTask.Status.FAILED ? failureReason(task) : null,
                task.getStartedMillis());
    }

    private static String failureReason(DeadLetterTask task) {
        return switch (task.getFailure()) {
            case DESTINATION_MISSING -> SqsError.QUEUE_DOES_NOT_EXIST.code();
            case SOURCE_UNKNOWN -> "CouldNotDetermineMessageSource";
            case NO_FAILURE, OTHER_FAILURE, UNRECOGNIZED -> task.getFailureReason();
        };
    }
}
