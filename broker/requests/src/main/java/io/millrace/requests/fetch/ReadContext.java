package io.millrace.requests.fetch;

import io.millrace.common.dispatch.Tenant;
import io.millrace.common.pacing.Backoff;
import io.millrace.node.capacity.Owner;
import io.millrace.node.routing.PartitionCall;
import io.millrace.node.routing.PartitionGateway;
import io.millrace.node.routing.PartitionRequest;
import io.millrace.node.routing.PartitionTarget;
import io.millrace.node.security.quota.RateQuota;
import io.millrace.node.security.quota.Throttle;
import io.millrace.partition.replica.api.PartitionReply;
import io.millrace.partition.replica.api.ReadMode;
import io.millrace.raft.log.LogSlice;
import io.millrace.requests.memory.ResponseMemoryPool;
import io.millrace.requests.memory.StateAllowance;
import io.millrace.requests.request.RequestContext;
import java.util.OptionalInt;
import java.util.OptionalLong;
import java.util.Set;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.CompletionStage;
import java.util.concurrent.ConcurrentHashMap;
import java.util.concurrent.Executor;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.atomic.AtomicInteger;
import org.jspecify.annotations.Nullable;

/**
 * The reads of one client call. It keeps them within the call's response memory, and cancels them when the call ends.
 * Thread-safe.
 */
public final class ReadContext {
    /** Long enough for a client to process its previous response, which librdkafka does on another thread. */
    private static final long SHORT_WAIT_MILLIS = 10;

    private volatile RequestContext caller;
    private final PartitionGateway gateway;
    private final ReadableEnds ends;
    private final LocalLeaders localLeaders;
    private final RateQuota quota;
    private final ResponseMemoryPool.Account memory;
    private final boolean zeroCopy;
    private final Executor executor;
    private final Set<PartitionCall> inFlight = ConcurrentHashMap.newKeySet();
    private final Set<CompletableFuture<Boolean>> timers = ConcurrentHashMap.newKeySet();
    private volatile boolean isWaitShortened;

    /**
     * The size of the latest read that returned records. A read exceeds its limit if its first batch does, so this is
     * the estimate for the next ones. At first it is a large batch, so that a new client does not load many of them in
     * vain.
     */
    final AtomicInteger lastReadBytes = new AtomicInteger(1 << 20);

    /** The same size if that read exceeded its limit and the client has not caught up since. Otherwise 0. */
    final AtomicInteger oversizedBatchBytes = new AtomicInteger();

    final RemotePrefetches prefetches = new RemotePrefetches(
            CompletableFuture.delayedExecutor(Backoff.FAULT.delayMillis(), TimeUnit.MILLISECONDS, Runnable::run));

    /**
     * Creates a context.
     *
     * @param zeroCopy whether batches may stay in files until they are sent
     */
    ReadContext(
            RequestContext caller,
            PartitionGateway gateway,
            ReadableEnds ends,
            LocalLeaders localLeaders,
            RateQuota quota,
            ResponseMemoryPool.Account memory,
            boolean zeroCopy,
            Executor executor) {
        this.executor = executor;
        this.caller = caller;
        this.gateway = gateway;
        this.ends = ends;
        this.localLeaders = localLeaders;
        this.quota = quota;
        this.memory = memory;
        this.zeroCopy = zeroCopy;
    }

    RequestContext caller() {
        return caller;
    }

    /** Selects the quota of the following reads. Each request of a Kafka connection has its own client id. */
    public void setClientId(String clientId) {
        caller = caller().withClientId(clientId);
    }

    /** Returns the caller's current throttle, or null if it has no fetch quota. */
    @Nullable Throttle throttle() {
        return quota.of(caller.principal(), caller.clientId());
    }

    long nowMillis() {
        return gateway.nowMillis();
    }

    Owner owner() {
        return gateway.owner();
    }

    boolean isClosed() {
        return memory.isClosed();
    }

    boolean zeroCopy() {
        return zeroCopy;
    }

    /** Creates an allowance for the state of a subscription. The caller must close it. */
    StateAllowance newAllowance() {
        return memory.newAllowance();
    }

    /**
     * Creates the memory for one response, which may cover several reads.
     *
     * @param requestBytes the heap that the request occupies while it waits for memory
     * @param waitUntilMillis when its wait for records ends. Its wait for memory ends halfway between this time and
     *     the deadline.
     */
    ReadMemory newMemory(long requestBytes, long waitUntilMillis, long deadlineMillis) {
        long endMillis = waitUntilMillis + (deadlineMillis - waitUntilMillis) / 2;
        return new ReadMemory(
                memory.newReservation(), Tenant.current().on(executor), requestBytes, () -> endMillis - nowMillis());
    }

    /** Fetches records. If there are too few and the fetch may wait, waits for more. */
    CompletionStage<PartitionReply.Fetched> fetch(
            PartitionTarget target, PartitionRequest.Fetch fetch, long deadlineMillis, ReadMemory response) {
        if (fetch.waitUntilMillis() <= gateway.nowMillis()
                || ends.get(target.key(), fetch.mode()) >= 0
                || localLeaders.isRemote(target, fetch.offset())) {
            return fetchOnce(target, fetch, deadlineMillis, response);
        }
        // Hold memory only while reading the available records. A waiting fetch needs none yet.
        return fetchOnce(target, fetch.withoutWait(), deadlineMillis, response).thenCompose(found -> {
            if (found.batches().sizeBytes() >= fetch.minBytes() || response.isFull()) {
                return CompletableFuture.completedFuture(found);
            }
            // send() also updates the cache, but its callback may run after this one.
            ends.update(target.key(), found.highWatermark(), found.lastStableOffset());
            return fetchOnce(target, fetch, deadlineMillis, response);
        });
    }

    /** Returns what a fetch would return, without the records. */
    CompletionStage<PartitionReply.Fetched> fetchOffsetsOnly(
            PartitionTarget target, ReadMode mode, long deadlineMillis) {
        return send(target, new PartitionRequest.Offsets(OptionalLong.empty(), mode), deadlineMillis)
                .response()
                .thenApply(PartitionReply.Offsets.class::cast)
                .thenApply(ReadContext::withoutRecords);
    }

    static PartitionReply.Fetched withoutRecords(PartitionReply.Offsets offsets) {
        return new PartitionReply.Fetched(
                offsets.requestId(),
                LogSlice.EMPTY,
                offsets.logStartOffset(),
                offsets.highWatermark(),
                offsets.lastStableOffset());
    }

    /** A fetch at the end of the log reserves no memory until records arrive. */
    private CompletionStage<PartitionReply.Fetched> fetchOnce(
            PartitionTarget target, PartitionRequest.Fetch fetch, long deadlineMillis, ReadMemory response) {
        long end = ends.get(target.key(), fetch.mode());
        boolean hasRecords = end < 0 || fetch.offset() < end;
        PartitionRequest.Fetch limited = hasRecords ? fetch.withMaxBytes(response.reserve(fetch.maxBytes(), 0)) : fetch;
        if (!hasRecords || localLeaders.isRemote(target, fetch.offset())) {
            response.releaseUnused(); // A stalled store must not take the memory of local reads either.
        }
        ReadMemory.Gate gate = response.gate(target.key());
        return send(target, limited.through(gate), deadlineMillis).response().thenApply(reply ->
                (PartitionReply.Fetched) gate.filter(reply));
    }

    PartitionCall send(PartitionTarget target, PartitionRequest request, long deadlineMillis) {
        return send(target, request, deadlineMillis, OptionalInt.empty());
    }

    /** Sends a request that only the given broker may serve, if there is one. */
    PartitionCall send(
            PartitionTarget target, PartitionRequest request, long deadlineMillis, OptionalInt requiredLeader) {
        PartitionCall call = gateway.send(target, request, deadlineMillis, requiredLeader);
        inFlight.add(call);
        var _ = call.response().whenComplete((reply, thrown) -> {
            inFlight.remove(call);
            if (reply instanceof PartitionReply.Fetched fetched) {
                ends.update(target.key(), fetched.highWatermark(), fetched.lastStableOffset());
            } else if (reply instanceof PartitionReply.Offsets offsets) {
                ends.update(target.key(), offsets.highWatermark(), offsets.lastStableOffset());
            }
        });
        return call;
    }

    void onServed(PartitionTarget target, PartitionRequest request, PartitionReply reply, long nanos) {
        gateway.onServed(target, request, reply, nanos);
    }

    /** Completes a future with true at the given time, or when the call ends. Completing it earlier stops the timer. */
    @SuppressWarnings("CollectionUndefinedEquality") // The futures are compared by identity.
    void startTimer(CompletableFuture<Boolean> expired, long atMillis) {
        timers.add(expired);
        long waitMillis = Math.min(atMillis - nowMillis(), isWaitShortened ? SHORT_WAIT_MILLIS : Long.MAX_VALUE);
        var _ = expired.completeOnTimeout(true, isClosed() ? 0 : waitMillis, TimeUnit.MILLISECONDS)
                .thenRun(() -> timers.remove(expired));
    }

    /** Makes the fetch of {@link LeaderReadApi} that is in flight, or else the next one, respond almost at once. */
    public void shortenWait() {
        isWaitShortened = true; // First, so that a starting timer either sees this or is found below.
        timers.forEach(timer -> timer.complete(true));
    }

    void onFetchCompleted() {
        isWaitShortened = false;
    }

    /** Releases the memory and cancels all requests in flight, because the call has ended. */
    public void close() {
        memory.close();
        timers.forEach(timer -> timer.complete(true));
        cancelRequests();
    }

    /** Cancels all requests in flight. Responses that are waiting to be sent stay charged. */
    public void cancelRequests() {
        memory.cancelWaits();
        Set.copyOf(inFlight).forEach(PartitionCall::cancel);
    }
}
