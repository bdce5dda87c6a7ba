package io.millrace.node.routing;

import akka.actor.typed.ActorRef;
import io.millrace.common.memory.InFlightKind;
import io.millrace.common.memory.LargeArrays;
import io.millrace.common.memory.MemoryPool;
import io.millrace.errors.RequestError;
import io.millrace.node.capacity.Capacity;
import io.millrace.node.capacity.Owner;
import io.millrace.partition.replica.api.PartitionReply;
import io.millrace.protocol.PartitionKey;
import java.util.List;
import java.util.Objects;
import java.util.OptionalInt;
import java.util.concurrent.Executor;
import java.util.concurrent.atomic.AtomicInteger;
import java.util.function.IntSupplier;
import java.util.function.LongSupplier;
import org.jspecify.annotations.Nullable;

/**
 * The entry point for requests to partitions. It admits requests up to its limits, rejects the rest, and passes each
 * admitted one to its partition's router. Each request counts in the in-flight pool until its partition has responded.
 * The limits on their bytes and their number are optional caps. Thread-safe.
 */
public final class PartitionGateway {
    /** The approximate heap size of a request with its callbacks and its entries at the router and the replica. */
    public static final int CALL_BYTES = 2 << 10;

    private final List<ActorRef<RequestRouter.Command>> routers;
    private final LongSupplier clockMillis;
    private final LongSupplier pendingBytesMax;
    private final RequestListener listener;
    private final WriteTracer tracer;
    private final Executor executor;

    /** Null until {@link #as} names one. */
    private final @Nullable Owner payer;
    /** The client listener whose addresses errors contain, or an empty string for no addresses. */
    private final String clientListener;

    /** Whether the caller has charged its calls to the pool, and their records until this gateway counts them. */
    private final boolean isPrepaid;

    private final InFlightKind requests;
    private final ExpansionMemory expansions;
    private final InFlightKind calls;
    private final InFlightKind waitingFetches;
    private final Capacity pendingBytes;
    /**
     * Fetches are counted separately. Most of them are waiting for records, and must not crowd out produce requests.
     */
    private final Capacity pendingFetches;

    private final Capacity pendingOthers;

    /**
     * Creates a gateway that has only its caps. Both are read for each request.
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
        this(
                routers,
                clockMillis,
                InFlightKind.unlimitedPool(),
                pendingBytesMax,
                pendingRequestsMax,
                listener,
                WriteTracer.NONE,
                Runnable::run);
    }

    /** Creates a gateway that traces writes, and completes all calls except produce and fetch on an executor. */
    public PartitionGateway(
            List<ActorRef<RequestRouter.Command>> routers,
            LongSupplier clockMillis,
            MemoryPool inFlight,
            LongSupplier pendingBytesMax,
            IntSupplier pendingRequestsMax,
            RequestListener listener,
            WriteTracer tracer,
            Executor executor) {
        this.routers = List.copyOf(routers);
        this.clockMillis = clockMillis;
        this.pendingBytesMax = pendingBytesMax;
        this.listener = listener;
        this.tracer = tracer;
        this.executor = executor;
        this.clientListener = "";
        this.payer = null;
        this.isPrepaid = false;
        this.requests = InFlightKind.requests(inFlight);
        this.expansions = new ExpansionMemory(requests);
        this.calls = InFlightKind.partitionCalls(inFlight);
        this.waitingFetches = InFlightKind.waitingFetches(inFlight);
        this.pendingBytes = new Capacity("pending_bytes", pendingBytesMax);
        this.pendingFetches = new Capacity("pending_fetches", pendingRequestsMax::getAsInt);
        this.pendingOthers = new Capacity("pending_requests", pendingRequestsMax::getAsInt);
    }

    private PartitionGateway(
            PartitionGateway shared,
            @Nullable Owner owner,
            String clientListener,
            RequestListener listener,
            boolean isPrepaid) {
        this.isPrepaid = isPrepaid;
        this.requests = shared.requests;
        this.expansions = shared.expansions;
        this.calls = shared.calls;
        this.waitingFetches = shared.waitingFetches;
        this.clientListener = clientListener;
        this.routers = shared.routers;
        this.clockMillis = shared.clockMillis;
        this.pendingBytesMax = shared.pendingBytesMax;
        this.listener = listener;
        this.tracer = shared.tracer;
        this.executor = shared.executor;
        this.pendingBytes = shared.pendingBytes;
        this.pendingFetches = shared.pendingFetches;
        this.pendingOthers = shared.pendingOthers;
        this.payer = owner;
    }

    /** Returns the owner whose share is charged. It has no default, so that no request escapes its share by mistake. */
    public Owner owner() {
        return Objects.requireNonNull(payer, "the gateway has no owner; call as(owner) first");
    }

    /** Returns a view whose requests count against a principal's fair share of the limits. */
    public PartitionGateway as(Owner principal) {
        return as(principal, clientListener);
    }

    /** Like {@link #as(Owner)}, and NO_LEADER errors have the leader's address on the named client listener. */
    public PartitionGateway as(Owner principal, String listenerName) {
        return new PartitionGateway(this, principal, listenerName, listener, isPrepaid);
    }

    /** Returns a view for writes that have already waited for their memory, and must not be refused for lack of it. */
    public PartitionGateway prepaid() {
        return new PartitionGateway(this, payer, clientListener, listener, true);
    }

    /** Returns a view for the broker's own reads, which the metrics of clients must not count. */
    public PartitionGateway withoutMetrics() {
        return new PartitionGateway(this, payer, clientListener, RequestListener.NONE, isPrepaid);
    }

    public RequestListener listener() {
        return listener;
    }

    public List<Capacity> capacities() {
        return List.of(pendingBytes, pendingFetches, pendingOthers);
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
                var _ = call.response().whenComplete(trace::end);
                return call;
            }
        }
        return admit(target, request, deadlineMillis, requiredLeader);
    }

    /** Reports a request that the caller has served itself, for the metrics. */
    public void onServed(PartitionTarget target, PartitionRequest request, PartitionReply reply, long nanos) {
        listener.onResponse(target, request, reply, nanos);
    }

    /**
     * Uses Fibonacci hashing (Knuth, section 6.4). Each of N brokers leads every Nth partition of a topic, so a plain
     * remainder would leave most routers idle whenever N and their number have a common factor.
     */
    static int routerIndex(PartitionKey partition, int routers) {
        return (int) ((Integer.toUnsignedLong(partition.hashCode() * 0x9E3779B9) * routers) >>> Integer.SIZE);
    }

    private PartitionCall admit(
            PartitionTarget target, PartitionRequest request, long deadlineMillis, OptionalInt requiredLeader) {
        ActorRef<RequestRouter.Command> router = routers.get(routerIndex(target.key(), routers.size()));
        PartitionCall call =
                new PartitionCall(target, request, deadlineMillis, requiredLeader, clientListener, router, executor);
        int size = request.sizeBytes();
        Owner owner = owner();
        Capacity pending = request instanceof PartitionRequest.Fetch ? pendingFetches : pendingOthers;
        boolean waits = request instanceof PartitionRequest.Fetch fetch && fetch.waitUntilMillis() > 0;
        InFlightKind memory = waits ? waitingFetches : calls;
        int callBytes = isPrepaid ? 0 : CALL_BYTES;
        if (!pending.tryAdd(owner, 1)) {
            call.fail(pending.overloaded(owner, 0));
        } else if (size > 0 && !pendingBytes.tryAddRequest(owner, size)) {
            pending.add(owner, -1);
            call.fail(pendingBytes.overloaded(owner, pendingBytesMax.getAsLong()));
        } else if (!(waits ? memory.tryAdmit(owner.account(), callBytes) : tryCharge(calls, owner, callBytes))) {
            release(owner, pending, size);
            call.fail(RequestError.Overloaded.ofMemory(memory.kind(), owner.account()));
        } else if (size > 0 && !tryCharge(requests, owner, size)) {
            memory.add(owner.account(), -callBytes);
            release(owner, pending, size);
            call.fail(RequestError.Overloaded.ofMemory(requests.kind(), owner.account()));
        } else {
            // Register the callback before the router gets the call, so that no completion is missed. The returned
            // stage is not needed.
            long beginNanos = System.nanoTime();
            long wastedBytes = isPrepaid ? 0 : LargeArrays.wasteOf(size);
            requests.add(owner.account(), wastedBytes);
            var _ = call.response().whenComplete((reply, thrown) -> {
                memory.add(owner.account(), -callBytes);
                requests.add(owner.account(), -size - wastedBytes);
                release(owner, pending, size);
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
     * @throws io.millrace.errors.ApiException OVERLOADED if too many bytes are pending
     */
    public Runnable hold(int bytes) {
        Owner owner = owner();
        if (!pendingBytes.tryAddRequest(owner, bytes)) {
            throw pendingBytes.overloaded(owner, pendingBytesMax.getAsLong()).asException();
        } else if (!tryCharge(requests, owner, bytes)) {
            pendingBytes.add(owner, -bytes);
            throw RequestError.Overloaded.ofMemory(requests.kind(), owner.account())
                    .asException();
        }

        AtomicInteger held = new AtomicInteger(bytes);
        return () -> {
            int released = held.getAndSet(0);
            requests.add(owner.account(), -released);
            pendingBytes.add(owner, -released);
        };
    }

    private boolean tryCharge(InFlightKind kind, Owner owner, long bytes) {
        if (isPrepaid) {
            kind.add(owner.account(), bytes);
            return true;
        }
        return kind.tryGrow(owner.account(), bytes);
    }

    /** Opens the charge for what the broker adds to the records of one write. The caller must close it. */
    public ExpansionMemory.Charge openExpansion() {
        return expansions.open(owner().account());
    }

    /** Returns whether this is the {@link #prepaid} view. */
    public boolean isPrepaid() {
        return isPrepaid;
    }

    private void release(Owner owner, Capacity pending, int size) {
        pending.add(owner, -1);
        if (size > 0) {
            pendingBytes.add(owner, -size);
        }
    }

    public long pendingBytes() {
        return pendingBytes.used();
    }

    public int pendingRequests() {
        return (int) (pendingFetches.used() + pendingOthers.used());
    }
}
