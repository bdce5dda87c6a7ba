package io.millrace.requests.share;

import io.millrace.common.dispatch.Tenant;
import io.millrace.controller.metadata.TopicMetadata;
import io.millrace.coordinator.format.ShareCommand;
import io.millrace.coordinator.format.ShareCommand.Action;
import io.millrace.coordinator.format.ShareReply;
import io.millrace.coordinator.runtime.CommonMessages;
import io.millrace.coordinator.share.MessageReader;
import io.millrace.coordinator.share.protocol.Lease;
import io.millrace.coordinator.transfer.InternalProducer;
import io.millrace.errors.ApiException;
import io.millrace.errors.ClusterError;
import io.millrace.errors.RequestError;
import io.millrace.node.security.quota.Throttle;
import io.millrace.protocol.PartitionKey;
import io.millrace.protocol.record.RecordBatch;
import io.millrace.protocol.record.RecordLimits;
import io.millrace.protocol.security.Operation;
import io.millrace.protocol.security.Resource;
import io.millrace.requests.memory.ResponseMemoryPool;
import io.millrace.requests.request.RequestContext;
import java.util.ArrayList;
import java.util.HashSet;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.Optional;
import java.util.OptionalLong;
import java.util.Set;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.CompletionStage;
import java.util.concurrent.ConcurrentHashMap;
import java.util.concurrent.Executor;
import java.util.stream.Collectors;
import org.jspecify.annotations.Nullable;

/**
 * One request for messages. It waits for the fetch quota, leases offsets, and reads their records. It holds neither
 * leases nor response memory while it waits for the quota or for messages. A lease that it cannot deliver is returned
 * without using up a retry. That includes all leases that it gets once the broker is stopping.
 */
final class Acquisition {
    static final int BYTES_MAX = 1 << 20;

    /** Lets one fetch cover a few small messages that are not adjacent. */
    private static final int READ_BYTES_MIN = 16 << 10;

    private static final int WAITER_HEAP_BYTES = 1 << 10;

    /** A throttled request gets this fraction of a second's quota, so that a principal's consumers take turns. */
    private static final int TURNS_PER_SECOND = 10;

    private final ShareBackend backend;
    private final LeaseDrain drain;
    private final UnsentLeases unsent;
    private final ShareSubscriber member;
    private final Map<Long, String> topicNames;
    private final AcquireLimits limits;
    private final RequestContext caller;
    private final ResponseMemoryPool.Reservation memory;
    private final @Nullable Throttle throttle;
    private final long deadlineMillis;
    private final Executor executor;

    /** The first offset on the local disk of each partition whose read has failed because of the object store. */
    private final Map<PartitionKey, Long> localStartOffsets = new ConcurrentHashMap<>();

    /** The estimate that the quota was charged and that is not settled yet. One stage at a time accesses it. */
    private long prepaidBytes;

    /** Null if the consumer is a member of the group. */
    private ShareCommand.@Nullable Poll poll;

    private boolean wasAtLeaseLimit;

    Acquisition(
            ShareBackend backend,
            LeaseDrain drain,
            ShareSubscriber member,
            List<TopicMetadata> topics,
            AcquireLimits limits,
            RequestContext caller,
            ResponseMemoryPool.Reservation memory) {
        this.backend = backend;
        this.drain = drain;
        this.unsent = new UnsentLeases(backend, drain, member, limits.requestId(), caller);
        this.member = member;
        this.topicNames = topics.stream().collect(Collectors.toMap(TopicMetadata::id, TopicMetadata::name));
        this.limits = limits;
        this.caller = caller;
        this.memory = memory;
        this.executor = Tenant.current().on(backend.executor());
        this.throttle = backend.fetchQuota().of(caller.principal(), member.clientId());
        this.deadlineMillis = backend.deadline(caller, limits.waitMillis());
    }

    /** Like {@link #start}, for a consumer without a session. */
    CompletionStage<List<Delivery>> startPoll(ShareCommand.Poll command) {
        poll = command;
        return start();
    }

    /** After an empty result, returns whether the group had as many leases as any group may have. */
    boolean wasAtLeaseLimit() {
        return wasAtLeaseLimit;
    }

    CompletionStage<List<Delivery>> start() {
        Throttle quota = throttle;
        if (quota == null || quota.tryAcquire(0)) {
            return lease(quota == null ? BYTES_MAX : quota.bytesPerSecond(), limits.waitMillis());
        }
        // The wait for the quota comes first, because leases would expire during it and use up retries.
        long estimate = Math.min(BYTES_MAX, quota.bytesPerSecond());
        CompletableFuture<Throttle.Turn> turn = new CompletableFuture<>();
        CompletionStage<List<Delivery>> result = turn.thenCompose(ended -> {
            if (!ended.admitted()) {
                return CompletableFuture.completedFuture(List.of());
            }
            prepaidBytes = estimate;
            return lease(quota.bytesPerSecond() / TURNS_PER_SECOND, 0);
        });
        quota.enqueue(new Throttle.Waiter(estimate, WAITER_HEAP_BYTES, limits.waitMillis(), () -> false, turn));
        return result.whenComplete((deliveries, thrown) -> quota.refund(prepaidBytes));
    }

    /**
     * Returns the command for the coordinator, or empty if the request would have to wait for the quota or for memory,
     * or if the broker is stopping. The caller must pass the reply to {@link #read}.
     */
    Optional<ShareCommand.Acquire> commandIfAdmitted() {
        int bytesMax = advisedBytes(throttle == null ? BYTES_MAX : throttle.bytesPerSecond());
        if (drain.isStopping() || (throttle != null && !throttle.tryAcquire(0)) || !memory.tryReserve(bytesMax)) {
            return Optional.empty();
        }
        memory.release();
        return Optional.of(command(bytesMax));
    }

    private int advisedBytes(long quotaBytes) {
        return memory.advisedBytes((int) Math.max(1, Math.min(quotaBytes, Math.min(limits.bytesMax(), BYTES_MAX))));
    }

    /** Waits for memory before it leases, so that a client that does not read keeps no messages from the others. */
    private CompletionStage<List<Delivery>> lease(long quotaBytes, long waitMillis) {
        int bytesMax = advisedBytes(quotaBytes);
        return memory.tryReserve(bytesMax)
                ? acquire(bytesMax, waitMillis)
                : awaitMemory(bytesMax, Long.MAX_VALUE).thenComposeAsync(reserved -> acquire(bytesMax, 0), executor);
    }

    /** Waits for at most half of the request's remaining time, and then fails with OVERLOADED. */
    private CompletionStage<Void> awaitMemory(int bytes, long waitMillisMax) {
        long waitMillis =
                Math.min(waitMillisMax, (deadlineMillis - backend.nowMillis().getAsLong()) / 2);
        return memory.await(bytes, WAITER_HEAP_BYTES, waitMillis).thenAccept(reserved -> {
            if (!reserved) {
                throw memory.overloaded();
            }
        });
    }

    private CompletionStage<List<Delivery>> acquire(int bytesMax, long waitMillis) {
        memory.release(); // only the available size is needed before the wait
        requireRunning();
        CompletionStage<ShareReply.Acquired> reply =
                backend.coordinators(caller).acquire(member.group(), command(bytesMax), waitMillis, deadlineMillis);
        // Only the wait is cancelled at a stop. The read that follows a cancellation then fails, so nothing is sent.
        return read(drain.track(reply, () -> {
            var _ = unsent.cancel();
        }));
    }

    private void requireRunning() {
        if (drain.isStopping()) {
            throw ClusterError.BrokerNotReady.STOPPING.asException();
        }
    }

    private ShareCommand.Acquire command(int bytesMax) {
        var request = ShareCommand.Acquire.newBuilder()
                .setMemberId(member.memberId())
                .addAllTopicIds(topicNames.keySet())
                .setMessagesMax(limits.messagesMax())
                .setBytesMax(bytesMax)
                .setWholeBatches(limits.wholeBatches())
                .setSessionId(member.sessionId())
                .setRequestId(limits.requestId())
                .setLeaseMillisMin(UnsentLeases.LEASE_MILLIS_MIN)
                .addAllRequestsInFlight(limits.requestsInFlight())
                .setAcceptsKeyRuns(member.acceptsKeyRuns());
        limits.partitions().stream()
                .map(SharedPartition::key)
                .distinct()
                .forEach(key -> request.addPartitions(CommonMessages.encode(key)));
        return (poll == null ? request : request.setPoll(poll)).build();
    }

    /**
     * Reads the records of new leases. If the coordinator has changed and the reply is lost, the request is cancelled,
     * and the result is empty. An error would make a Kafka consumer discard the acknowledgements that it has not sent.
     */
    CompletionStage<List<Delivery>> read(CompletionStage<ShareReply.Acquired> reply) {
        return drain.track(reply.exceptionallyCompose(thrown -> {
                    unsent.onRequestFailed(thrown);
                    boolean isLost = ApiException.unwrap(thrown) instanceof ApiException known
                            && known.error() instanceof RequestError.OutcomeUnknown
                            && backend.nowMillis().getAsLong() < deadlineMillis;
                    return isLost
                            ? CompletableFuture.completedFuture(ShareReply.Acquired.getDefaultInstance())
                            : CompletableFuture.failedFuture(thrown);
                })
                .thenCompose(this::readRecords));
    }

    private CompletionStage<List<Delivery>> readRecords(ShareReply.Acquired acquired) {
        if (acquired.getRunsCount() == 0) {
            wasAtLeaseLimit = acquired.getIsAtLeaseLimit();
            return CompletableFuture.completedFuture(List.of());
        }
        int bytesMax = Math.max(READ_BYTES_MIN, acquired.getSizeBytes());
        List<Lease> leases = Lease.listOf(acquired);
        // The waits end before the leases do, because a lease that expires uses up a retry.
        int usableMillis = Math.max(acquired.getLeaseMillis(), UnsentLeases.LEASE_MILLIS_MIN);
        OptionalLong timeoutMillis = OptionalLong.of(usableMillis / 2);
        return awaitMemory(bytesMax, usableMillis / 4)
                .thenComposeAsync(
                        reserved -> {
                            leases.sort(Acquisition::compare);
                            boolean isKafka = member.sessionId() != 0;
                            return new MessageReader(
                                            backend.reader(caller),
                                            acquired.getReadCommitted(),
                                            isKafka,
                                            localStartOffsets::put)
                                    .read(leases.stream().map(Lease::location).toList(), bytesMax, timeoutMillis);
                        },
                        executor)
                .thenApply(records -> {
                    admit(records);
                    return deliveries(leases, acquired.getLeaseMillis(), records);
                })
                .whenComplete((deliveries, thrown) -> {
                    if (thrown != null) {
                        boolean unreadable = ApiException.unwrap(thrown) instanceof ApiException known
                                && known.error() instanceof RequestError.RequestTimedOut;
                        unsent.end(leases, unreadable ? Action.UNREADABLE : Action.RETURN, localStartOffsets);
                    }
                });
    }

    /** Checks that the records may still be sent, and charges them to the caller's memory and quota. */
    private void admit(List<MessageReader.Outcome> records) {
        if (records.stream().allMatch(MessageReader.Missing.UNREAD::equals)) {
            throw new RequestError.RequestTimedOut()
                    .asException(); // no partition could be read, so the caller must pause
        }
        requireRunning();
        // A right may have been revoked while the request waited.
        backend.access().require(caller, Operation.READ, Resource.group(member.group()));
        backend.access().requireTopics(caller, Operation.READ, member.topics().stream());
        long bytes = sizeOf(records);
        long objects = 0;
        for (MessageReader.Outcome outcome : records) {
            objects += outcome instanceof MessageReader.Found found
                    ? 1 + found.record().headers().size()
                    : 0;
        }
        memory.resize(bytes + objects * RecordLimits.OBJECT_BYTES);
        long prepaid = prepaidBytes;
        prepaidBytes = 0;
        if (throttle != null && !throttle.settle(prepaid, bytes)) {
            throw throttle.exceeded();
        }
    }

    /**
     * Groups the records by partition and key run, and ends the leases without a record. A message is lost only if its partition
     * has confirmed that the record is gone. Any other message is delivered later.
     */
    private List<Delivery> deliveries(List<Lease> leases, int leaseMillis, List<MessageReader.Outcome> records) {
        record Source(PartitionKey partition, long keyRunOffset) {}

        Map<Source, Delivery> bySource = new LinkedHashMap<>();
        Set<Source> brokenRuns = new HashSet<>();
        List<Lease> unread = new ArrayList<>();
        List<Lease> lost = new ArrayList<>();
        for (int i = 0; i < leases.size(); i++) {
            Lease lease = leases.get(i);
            Source source = new Source(lease.location().partition(), lease.keyRunOffset());
            if (brokenRuns.contains(source)) {
                // The coordinator takes a member's successor back together with the unread message before it.
                if (poll != null) {
                    unread.add(lease);
                }
                continue;
            }
            if (records.get(i) == MessageReader.Missing.DELETED) {
                lost.add(lease);
            } else if (records.get(i) == MessageReader.Missing.UNREAD) {
                unread.add(lease);
                if (lease.keyRunOffset() != Lease.NO_KEY_RUN) {
                    brokenRuns.add(source);
                }
            } else {
                Delivery delivery = bySource.computeIfAbsent(
                        source,
                        absent -> new Delivery(
                                targetOf(source.partition()), new ArrayList<>(), new ArrayList<>(), leaseMillis));
                delivery.leases().add(lease);
                delivery.contents().add(records.get(i));
            }
        }
        List<Delivery> deliveries = List.copyOf(bySource.values());
        deliveries.forEach(it -> backend.metrics()
                .onDelivered(it.partition().topic(), it.leases().size(), sizeOf(it.contents())));
        unsent.end(lost, Action.LOST, Map.of());
        unsent.end(unread, Action.UNREADABLE, localStartOffsets);
        return deliveries;
    }

    private static int compare(Lease first, Lease second) {
        int byPartition =
                first.location().partition().compareTo(second.location().partition());
        return byPartition != 0
                ? byPartition
                : Long.compare(first.location().offset(), second.location().offset());
    }

    /** The messages of a stored batch are adjacent, so the batch is counted once. */
    private static long sizeOf(List<MessageReader.Outcome> contents) {
        long bytes = 0;
        for (int i = 0; i < contents.size(); i++) {
            if (contents.get(i) instanceof MessageReader.Found found) {
                bytes += InternalProducer.sizeOf(found.record()) - RecordBatch.HEADER_SIZE;
            } else if (contents.get(i) instanceof MessageReader.InBatch stored) {
                bytes += stored.batch().sizeInBytes();
                i += stored.batch().recordCount() - 1;
            }
        }
        return bytes;
    }

    private SharedPartition targetOf(PartitionKey key) {
        return new SharedPartition(
                Objects.requireNonNull(topicNames.get(key.topicId())), key.topicId(), key.partition());
    }
}
