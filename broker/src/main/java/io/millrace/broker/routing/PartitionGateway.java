package io.millrace.broker.routing;

import java.util.concurrent.Executor;
import akka.actor.typed.ActorRef;
import io.millrace.broker.error.ApiError;
import java.util.List;
import java.util.OptionalInt;
import java.util.concurrent.atomic.AtomicInteger;
import java.util.concurrent.atomic.AtomicLong;
import java.util.function.IntSupplier;
import java.util.function.LongSupplier;

/**
 * The entry point for requests to partitions. It admits requests up to its limits, rejects the rest, and passes each
 * admitted one to its partition's router. Thread-safe.
 */
public final class PartitionGateway {
    private final List<ActorRef<RequestRouter.Command>> routers;
    private final LongSupplier clockMillis;
    private final LongSupplier pendingBytesMax;
    private final IntSupplier pendingRequestsMax;
    private final RequestListener listener;
    private final WriteTracer tracer;
private final Executor executor;
    private final AtomicLong pendingBytes = new AtomicLong();
    /**
     * Fetches are counted separately. Most of them are waiting for records, and must not crowd out produce requests.
     */
    private final AtomicInteger pendingFetches = new AtomicInteger();

    private final AtomicInteger pendingOthers = new AtomicInteger();

    /**
     * Creates a gateway. Both limits are read for each request.
     *
     * @param clockMillis the routers' monotonic clock
     * @param listener notified of each successful response
     */
    public PartitionGateway(
            List<ActorRef<RequestRouter.Command>> routers,
            LongSupplier clockMillis,
            LongSupplier pendingBytesMax,
            IntSupplier pendingRequestsMax,
            RequestListener listener) {
        this(routers, clockMillis, pendingBytesMax, pendingRequestsMax, listener, WriteTracer.NONE, Runnable::run);
    }

    /** Creates a gateway that traces writes, and completes the calls to coordinators on an executor. */
    public PartitionGateway(
            List<ActorRef<RequestRouter.Command>> routers,
            LongSupplier clockMillis,
            LongSupplier pendingBytesMax,
            IntSupplier pendingRequestsMax,
            RequestListener listener,
            WriteTracer tracer, Executor executor) {
        this.routers = List.copyOf(routers);
        this.clockMillis = clockMillis;
        this.pendingBytesMax = pendingBytesMax;
        this.pendingRequestsMax = pendingRequestsMax;
        this.listener = listener;
        this.tracer = tracer;
this.executor = executor;
    }

    /** Returns the current time on the clock that deadlines use. */
    public long nowMillis() {
        return clockMillis.getAsLong();
    }

    public PartitionCall send(PartitionTarget target, PartitionRequest request, long deadlineMillis) {
        return send(target, request, deadlineMillis, OptionalInt.empty());
    }

    /**
     * Sends a request.
     *
     * @param requiredLeader if present, the request fails with NO_LEADER as soon as this broker does not lead the
     *     partition, instead of following the leader
     */
    public PartitionCall send(
            PartitionTarget target, PartitionRequest request, long deadlineMillis, OptionalInt requiredLeader) {
        if (request instanceof PartitionRequest.Produce write) {
            WriteTracer.Trace trace = tracer.start(target, write);
            if (trace != null) {
                PartitionCall call = admit(target, write.withTimings(), deadlineMillis, requiredLeader);
                var unused = call.response().whenComplete(trace::end);
                return call;
            }
        }
        return admit(target, request, deadlineMillis, requiredLeader);
    }

    private PartitionCall admit(
            PartitionTarget target, PartitionRequest request, long deadlineMillis, OptionalInt requiredLeader) {
        ActorRef<RequestRouter.Command> router =
                routers.get(Math.floorMod(target.key().hashCode(), routers.size()));
        PartitionCall call = new PartitionCall(target, request, deadlineMillis, requiredLeader, router, executor);
        int size = request.sizeBytes();
        int requestsMax = pendingRequestsMax.getAsInt();
        long bytesMax = pendingBytesMax.getAsLong();
        AtomicInteger pending = request instanceof PartitionRequest.Fetch ? pendingFetches : pendingOthers;
        if (pending.incrementAndGet() > requestsMax) {
            pending.decrementAndGet();
            call.fail(new ApiError.Overloaded(requestsMax + " requests are pending on this broker", 0));
        } else if (pendingBytes.addAndGet(size) > bytesMax) {
            release(pending, size);
            call.fail(new ApiError.Overloaded("too many bytes are pending on this broker", bytesMax));
        } else {
            // Register the callback before the router gets the call, so that no completion is missed. The returned
            // stage is not needed.
            long beginNanos = System.nanoTime();
            var unused = call.response().whenComplete((reply, thrown) -> {
                release(pending, size);
                if (thrown == null) {
                    listener.onResponse(target, request, reply, System.nanoTime() - beginNanos);
                }
            });
            router.tell(new RequestRouter.Route(call));
        }
        return call;
    }

    /**
     * Counts records that cannot be sent yet as pending.
     *
     * @return releases the bytes; calls after the first have no effect
     * @throws io.millrace.broker.error.ApiException OVERLOADED if too many bytes are pending
     */
    public Runnable hold(int bytes) {
        long bytesMax = pendingBytesMax.getAsLong();
        if (pendingBytes.addAndGet(bytes) > bytesMax) {
            pendingBytes.addAndGet(-bytes);
            throw new ApiError.Overloaded("too many bytes are pending on this broker", bytesMax).asException();
        }
        AtomicInteger held = new AtomicInteger(bytes);
        return () -> pendingBytes.addAndGet(-held.getAndSet(0));
    }

    private void release(AtomicInteger pending, int size) {
        pending.decrementAndGet();
        pendingBytes.addAndGet(-size);
    }

    public long pendingBytes() {
        return pendingBytes.get();
    }

    public int pendingRequests() {
        return pendingFetches.get() + pendingOthers.get();
    }
}
