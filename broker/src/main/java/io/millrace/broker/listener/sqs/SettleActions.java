package io.millrace.broker.listener.sqs;

import io.millrace.errors.ApiError;
import io.millrace.errors.GroupError;
import io.millrace.protocol.v1.Settlement;
import io.millrace.requests.request.ExceptionMapper;
import io.millrace.requests.share.SettlementError;
import io.millrace.requests.share.ShareApi;
import java.util.ArrayList;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import java.util.UUID;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.CompletionStage;
import java.util.function.BiFunction;
import org.jspecify.annotations.Nullable;

/**
 * The actions DeleteMessage and ChangeMessageVisibility, and their batches. They acknowledge and renew leases. An SDK
 * repeats a call whose response was lost, so the repetition of a successful call must succeed too.
 */
final class SettleActions {
    /** A single request, which has no id, or an entry of a batch, which has no URL. A deletion has no timeout. */
    record Request(
            @Nullable String queueUrl,
            @Nullable String id,
            @Nullable String receiptHandle,
            @Nullable Integer visibilityTimeout)
            implements SqsBatch.Entry {}

    record BatchRequest(@Nullable String queueUrl, List<Request> entries) {}

    /** Validates a request, and adds it to the settlements of its call. */
    private interface Operation extends BiFunction<Settlements, Request, CompletionStage<Void>> {}

    private final ShareApi shares;
    private final QueueResolver queues;
    private final ExceptionMapper errors;

    SettleActions(ShareApi shares, QueueResolver queues, ExceptionMapper errors) {
        this.shares = shares;
        this.queues = queues;
        this.errors = errors;
    }

    List<SqsAction<?>> actions() {
        return List.of(
                single("DeleteMessage", Settlements::delete),
                batch("DeleteMessageBatch", Settlements::delete),
                single("ChangeMessageVisibility", Settlements::changeVisibility),
                batch("ChangeMessageVisibilityBatch", Settlements::changeVisibility));
    }

    /** Validates the parameter {@code VisibilityTimeout}, and converts it to the duration of a lease. */
    static int leaseMillis(int visibilitySeconds) {
        return 1_000
                * SqsParameters.inRange("VisibilityTimeout", visibilitySeconds, 0, SqsQueue.VISIBILITY_SECONDS_MAX);
    }

    private SqsAction<?> single(String name, Operation operation) {
        return SqsAction.change(
                name,
                Request.class,
                (request, call) -> queues.byUrl(request.queueUrl(), call).thenCompose(queue -> {
                    Settlements settlements = new Settlements(queue, call);
                    CompletionStage<Void> settled = operation.apply(settlements, request);
                    settlements.start();
                    return settled.thenApply(done -> SqsAction.NO_RESULT);
                }));
    }

    private SqsAction<?> batch(String name, Operation operation) {
        return SqsAction.change(
                name,
                BatchRequest.class,
                (request, call) -> queues.byUrl(request.queueUrl(), call).thenCompose(queue -> {
                    SqsBatch.check(request.entries());
                    Settlements settlements = new Settlements(queue, call);
                    var response = SqsBatch.run(
                            request.entries(),
                            entry -> operation
                                    .apply(settlements, entry)
                                    .thenApply(done -> new SqsBatch.Success(SqsBatch.idOf(entry))),
                            errors);
                    settlements.start();
                    return response;
                }));
    }

    /** @param hasApplied completes with false if the receipt handle no longer allows the action */
    private record PendingSettlement(Settlement settlement, CompletableFuture<Boolean> hasApplied) {}

    /** The settlements of one call. Those of the messages from one ReceiveMessage call take one command. */
    private final class Settlements {
        private final SqsQueue queue;
        private final SqsCall call;
        private final Map<UUID, List<PendingSettlement>> byMember = new LinkedHashMap<>();

        Settlements(SqsQueue queue, SqsCall call) {
            this.queue = queue;
            this.call = call;
        }

        /** As in SQS, a handle that has no effect causes an error only in a FIFO queue. */
        CompletionStage<Void> delete(Request request) {
            ReceiptHandle handle = handleOf(request);
            return add(handle, handle.newSettlement(queue.name()).setAction(Settlement.Action.ACKNOWLEDGE))
                    .thenAccept(hasApplied -> {
                        if (!hasApplied && queue.isFifo()) {
                            throw SqsParameters.invalid(
                                    "The receipt handle has expired, so the message was not deleted."
                                            + " Raise the VisibilityTimeout, or extend it while the message is processed.");
                        }
                    });
        }

        /** The timeout 0 asks for the end of the lease, so it also succeeds if the lease has already ended. */
        CompletionStage<Void> changeVisibility(Request request) {
            ReceiptHandle handle = handleOf(request);
            Integer seconds = request.visibilityTimeout();
            if (seconds == null) {
                throw SqsParameters.missing("VisibilityTimeout");
            }
            Settlement.Builder renewal = handle.newSettlement(queue.name())
                    .setAction(Settlement.Action.RENEW)
                    .setLeaseMillis(leaseMillis(seconds));
            return add(handle, renewal).thenAccept(hasApplied -> {
                if (!hasApplied && seconds > 0) {
                    // SQS has no code of its own for this error, so applications look for the first sentence.
                    throw SqsParameters.invalid("Message does not exist or is not available for visibility timeout"
                            + " change. It is gone, another user has received it, or its receipt handle has expired.");
                }
            });
        }

        private ReceiptHandle handleOf(Request request) {
            String text = SqsParameters.required("ReceiptHandle", request.receiptHandle());
            return ReceiptHandle.decode(text)
                    .filter(handle -> handle.topicId() == queue.topicId())
                    .orElseThrow(() -> SqsError.RECEIPT_HANDLE_IS_INVALID.exception(
                            "The queue '" + queue.name() + "' did not issue the receipt handle '" + text + "'."));
        }

        /** The stage completes after {@link #start}, with whether the settlement has applied. */
        private CompletionStage<Boolean> add(ReceiptHandle handle, Settlement.Builder settlement) {
            var pending = new PendingSettlement(settlement.build(), new CompletableFuture<>());
            byMember.computeIfAbsent(handle.memberId(), absent -> new ArrayList<>())
                    .add(pending);
            return pending.hasApplied();
        }

        void start() {
            byMember.forEach((memberId, pending) -> {
                var _ = CompletableFuture.completedFuture(pending.stream()
                                .map(PendingSettlement::settlement)
                                .toList())
                        .thenCompose(all -> shares.settlePolled(queue.name(), memberId.toString(), all, call.caller()))
                        .thenAccept(failures -> complete(pending, failures))
                        .exceptionally(thrown -> {
                            pending.forEach(each -> each.hasApplied().completeExceptionally(thrown));
                            return null;
                        });
            });
        }
    }

    private static void complete(List<PendingSettlement> pending, List<SettlementError> failures) {
        for (SettlementError failure : failures) {
            CompletableFuture<Boolean> hasApplied = pending.get(failure.index()).hasApplied();
            ApiError error = failure.error();
            if (error instanceof GroupError.LeaseExpired || error instanceof GroupError.UnknownGroup) {
                hasApplied.complete(false);
            } else {
                hasApplied.completeExceptionally(error.asException());
            }
        }
        pending.forEach(each -> each.hasApplied().complete(true)); // No effect on those that have failed.
    }
}
