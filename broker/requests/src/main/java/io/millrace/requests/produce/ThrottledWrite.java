package io.millrace.requests.produce;

import io.millrace.errors.ApiException;
import io.millrace.errors.RecordError;
import io.millrace.node.security.quota.Throttle;
import io.millrace.protocol.v1.ProduceRequest;
import io.millrace.protocol.v1.ProduceResponse;
import io.millrace.protocol.v1.Record;
import java.util.concurrent.CancellationException;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.CompletionStage;
import java.util.function.Function;
import org.jspecify.annotations.Nullable;

/**
 * The application of the produce quota to one request.
 *
 * <p>A request waits before it is validated and written, never afterwards. It waits for at most half of its timeout, so
 * that the write has the other half. If that is not enough, it fails with QUOTA_EXCEEDED and has no effect. The broker
 * keeps reading the connection, because it cannot see how long a request has waited in a socket buffer.
 */
final class ThrottledWrite {
    /** The approximate heap size of a waiting request, without its payload. */
    private static final int REQUEST_OVERHEAD_BYTES = 1 << 10;

    /** The approximate heap overhead of a parsed record or header. */
    private static final int RECORD_OVERHEAD_BYTES = 128;

    /** The validation and the write. */
    @FunctionalInterface
    interface Write {
        CompletionStage<ProduceResponse> run(boolean delayed);
    }

    /**
     * A write that has to wait.
     *
     * @param queue the throttle in whose queue it waits, or null if it only waits for the previous write
     * @param started completes after the write has started or failed
     */
    record Waiting(@Nullable Throttle queue, CompletableFuture<?> started) {}

    private ThrottledWrite() {}

    /**
     * Runs the write when the quota allows it. The writes of a context start in the order of these calls.
     *
     * @param throttle null if the caller has no quota
     * @throws ApiException QUOTA_EXCEEDED if the request cannot wait long enough
     */
    static CompletionStage<ProduceResponse> start(
            @Nullable Throttle throttle,
            ProduceRequest request,
            long timeoutMillis,
            WriteContext context,
            Write write) {
        Waiting previous = context.lastWaiting;
        if (previous == null || previous.started().isDone()) {
            context.lastWaiting = null;
        } else if (throttle == null || !throttle.equals(previous.queue())) {
            return startAfter(previous, throttle, request, context, write);
        }
        return throttle == null ? write.run(false) : admit(throttle, request, timeoutMillis, context, write);
    }

    /**
     * A changed quota has moved the client to another throttle, where this write would overtake those in the old queue.
     * It therefore follows the previous write directly, and the new throttle is charged without a wait.
     */
    private static CompletionStage<ProduceResponse> startAfter(
            Waiting previous, @Nullable Throttle throttle, ProduceRequest request, WriteContext context, Write write) {
        Runnable release = context.hold(request);
        if (throttle != null) {
            throttle.charge(request.getSerializedSize());
        }
        CompletableFuture<CompletionStage<ProduceResponse>> started = previous.started()
                .handle((done, thrown) -> {
                    release.run();
                    if (context.isClosed()) {
                        throw new CancellationException("the call has ended");
                    }
                    return write.run(true);
                });
        context.lastWaiting = new Waiting(null, started);
        return started.thenCompose(Function.identity());
    }

    private static CompletionStage<ProduceResponse> admit(
            Throttle throttle, ProduceRequest request, long timeoutMillis, WriteContext context, Write write) {
        int bytes = request.getSerializedSize();
        if (throttle.tryAcquire(bytes)) {
            return refundIfOutOfOrder(write.run(false), throttle, bytes);
        }
        long waitMillisMax = timeoutMillis / 2;
        if (throttle.expectedWaitMillis() > waitMillisMax) {
            throw throttle.exceeded();
        }
        CompletableFuture<Throttle.Turn> turn = new CompletableFuture<>();
        CompletableFuture<CompletionStage<ProduceResponse>> started = turn.thenApply(ended -> {
            if (!ended.admitted()) {
                throw throttle.exceeded();
            }
            return refundIfOutOfOrder(write.run(true), throttle, bytes)
                    .thenApply(written -> written.toBuilder()
                            .setThrottleMillis(ended.waitedMillis())
                            .build());
        });
        throttle.enqueue(new Throttle.Waiter(bytes, heapBytes(request), waitMillisMax, context::isClosed, turn));
        context.lastWaiting = new Waiting(throttle, started);
        return started.thenCompose(Function.identity());
    }

    /**
     * After a rejection, the next batches of an idempotent producer arrive before their predecessor. They would
     * otherwise use up the quota without being written.
     */
    private static CompletionStage<ProduceResponse> refundIfOutOfOrder(
            CompletionStage<ProduceResponse> response, Throttle throttle, int bytes) {
        return response.whenComplete((written, thrown) -> {
            if (thrown != null
                    && ApiException.unwrap(thrown) instanceof ApiException failure
                    && (failure.error() instanceof RecordError.OutOfOrderSequence
                            || failure.error() instanceof RecordError.UnknownProducer)) {
                throttle.refund(bytes);
            }
        });
    }

    static long heapBytes(ProduceRequest request) {
        long objects = 0;
        for (Record record : request.getRecords().getRecordsList()) {
            objects += 1 + record.getHeadersCount();
        }
        return REQUEST_OVERHEAD_BYTES + request.getSerializedSize() + objects * RECORD_OVERHEAD_BYTES;
    }
}
