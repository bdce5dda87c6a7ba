package io.millrace.requests.share;

import static io.millrace.requests.group.GroupRequestValidator.check;

import io.millrace.common.dispatch.Tenant;
import io.millrace.controller.metadata.FeatureRange;
import io.millrace.controller.metadata.TopicMetadata;
import io.millrace.coordinator.format.ShareCommand;
import io.millrace.coordinator.runtime.CommonMessages;
import io.millrace.coordinator.share.lease.LeaseManager;
import io.millrace.coordinator.share.protocol.PollOrigin;
import io.millrace.coordinator.share.protocol.ShareSettings;
import io.millrace.errors.ApiException;
import io.millrace.errors.RequestError;
import io.millrace.protocol.PartitionKey;
import io.millrace.requests.memory.ResponseMemoryPool;
import io.millrace.requests.request.RequestContext;
import java.nio.charset.StandardCharsets;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.OptionalLong;
import java.util.Set;
import java.util.UUID;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.CompletionStage;
import java.util.concurrent.ConcurrentHashMap;
import java.util.concurrent.Executor;
import java.util.concurrent.ThreadLocalRandom;
import java.util.concurrent.TimeUnit;
import java.util.function.BooleanSupplier;
import java.util.stream.IntStream;
import org.jspecify.annotations.Nullable;

/**
 * One call of {@link ShareApi#poll}, as a series of {@link Acquisition}s. A coordinator waits only briefly, because it
 * does not notice when a caller has gone away. If a message arrives between two acquisitions, the next one gets it at
 * once. Each acquisition checks the caller's rights and reads the metadata again. It has its own member id, unless
 * the caller has given the poll an attempt id.
 *
 * <p>A short poll can end before the group has scanned a message that was just sent. If it finds nothing, it therefore
 * makes a last acquisition, which waits until the group has scanned up to the topic's end offsets.
 *
 * <p>Not thread-safe. Each step starts after the previous one has completed.
 */
final class Poller {
    /** After a shorter wait, an empty result may only mean that the group has not scanned the log yet. */
    private static final long SHORT_WAIT_MILLIS = 5_000;

    /** An unavailable partition delays the end of a short poll by this much. */
    private static final long LOOKUP_MILLIS_MAX = 1_000;

    /** Prevents a busy loop if an acquisition fails, or if the broker has no memory for its wait. */
    private static final long PAUSE_MILLIS = 100;

    private static final Set<String> NEW_GROUP_SETTINGS = Set.of("defaults", "ordering");

    private final ShareApi shares;
    private final ShareBackend backend;
    private final LeaseDrain drain;
    private final PollRequest request;
    private final BooleanSupplier isCancelled;
    private final RequestContext caller;
    private final ResponseMemoryPool.Reservation memory;
    private final Executor executor;
    private final String host;
    private final PollOrigin origin;
    private final Optional<UUID> memberIdOfAttempt;
    private final long untilMillis;
    private final CompletableFuture<PollResult> result = new CompletableFuture<>();

    private boolean needsEndOffsets;
    private @Nullable Acquisition latest;

    Poller(
            ShareApi shares,
            ShareBackend backend,
            LeaseDrain drain,
            PollRequest request,
            BooleanSupplier isCancelled,
            RequestContext caller,
            ResponseMemoryPool.Reservation memory) {
        this.shares = shares;
        this.backend = backend;
        this.drain = drain;
        this.request = request;
        this.isCancelled = isCancelled;
        this.caller = caller;
        this.memory = memory;
        this.host = caller.host();
        this.origin = PollOrigin.of(host, caller.connection().remoteAddress().getPort());
        // A coordinator of release 4.0.0 would let the abandoned attempt return the leases that its repetition has got.
        this.memberIdOfAttempt = request.attemptId()
                .filter(_ -> backend.topics().metadata().featureLevel() >= FeatureRange.RELEASE_5_LEVEL)
                .map(id -> UUID.nameUUIDFromBytes(id.getBytes(StandardCharsets.UTF_8)));
        this.executor = Tenant.current().on(backend.executor());
        long waitMillis = caller.timeoutMillis().isPresent()
                ? Math.min(request.waitMillis(), backend.timeouts().timeoutMillis(caller))
                : request.waitMillis();
        this.untilMillis = backend.nowMillis().getAsLong() + waitMillis;
        this.needsEndOffsets = waitMillis < SHORT_WAIT_MILLIS;
    }

    CompletionStage<PollResult> start() {
        check(request.messagesMax() > 0, "messages_max", "must be at least 1");
        request.leaseMillis().ifPresent(ShareApi::checkLeaseMillis);
        check(
                NEW_GROUP_SETTINGS.containsAll(request.newGroupSettings().keySet()),
                "settings",
                "may have only defaults and ordering");
        ShareSettings.validate(request.newGroupSettings(), List.of()).ifPresent(error -> {
            throw error.asException();
        });
        acquire(Map.of());
        return result;
    }

    /** @param endOffsets if not empty, the acquisition waits only until the group has scanned up to them */
    private void acquire(Map<Integer, Long> endOffsets) {
        String memberId = memberIdOfAttempt.orElseGet(UUID::randomUUID).toString();
        var member =
                new ShareSubscriber(request.group(), memberId, caller.clientId(), List.of(request.topic()), 0, true);
        long waitMillis = endOffsets.isEmpty()
                ? Math.max(0, Math.min(remainingMillis(), LeaseManager.WAIT_MILLIS_MAX))
                : LeaseManager.WAIT_MILLIS_MAX;
        long earlyUntilMillis = backend.nowMillis().getAsLong() + waitMillis / 2;
        long requestId = origin.requestId(ThreadLocalRandom.current().nextInt());
        var limits = new AcquireLimits(
                List.of(), request.messagesMax(), request.bytesMax(), waitMillis, false, requestId, List.of());
        UnsentLeases unsent = shares.unsentLeases(member, limits.requestId(), caller);
        var _ = CompletableFuture.completedFuture(member)
                .thenCompose(it -> send(it, limits, endOffsets))
                .handle((deliveries, thrown) -> {
                    onAcquired(member, unsent, thrown == null ? deliveries : List.of(), thrown, earlyUntilMillis);
                    return true;
                })
                .exceptionally(result::completeExceptionally);
    }

    private CompletionStage<List<Delivery>> send(
            ShareSubscriber member, AcquireLimits limits, Map<Integer, Long> endOffsets) {
        if (isCancelled.getAsBoolean()) {
            return CompletableFuture.completedFuture(List.of());
        }
        TopicMetadata topic = shares.requireTopic(member, caller);
        backend.access().requireWritable(caller);
        var poll = ShareCommand.Poll.newBuilder()
                .setTopic(ShareConversions.toSubscribed(topic))
                .setRunAs(CommonMessages.encode(backend.access().runAs(caller)))
                .setHost(host)
                .setClientId(caller.grpcClientId())
                .putAllNewGroupSettings(request.newGroupSettings())
                .putAllEndOffsets(endOffsets);
        request.leaseMillis().ifPresent(poll::setLeaseMillis);
        latest = new Acquisition(backend, drain, member, List.of(topic), limits, caller, memory);
        return latest.startPoll(poll.build());
    }

    private void onAcquired(
            ShareSubscriber member,
            UnsentLeases unsent,
            List<Delivery> deliveries,
            @Nullable Throwable thrown,
            long earlyUntilMillis) {
        boolean hasGone = isCancelled.getAsBoolean();
        if (!deliveries.isEmpty() && !hasGone) {
            // The start comes first. Otherwise, it could overwrite a duration that the consumer sets on another broker.
            var _ = unsent.start(deliveries).thenRun(() -> result.complete(new PollResult(member, deliveries, false)));
            return;
        }
        memory.release();
        long remainingMillis = remainingMillis();
        if (hasGone) {
            unsent.returnAll(deliveries);
            result.complete(new PollResult(member, List.of(), false));
        } else if (thrown != null && (remainingMillis <= 0 || !isTransient(thrown))) {
            result.completeExceptionally(thrown);
        } else if (remainingMillis > 0) {
            boolean pauses = thrown != null || backend.nowMillis().getAsLong() < earlyUntilMillis;
            Executor next = pauses
                    ? CompletableFuture.delayedExecutor(
                            Math.min(PAUSE_MILLIS, remainingMillis), TimeUnit.MILLISECONDS, executor)
                    : executor;
            next.execute(() -> acquire(Map.of()));
        } else if (needsEndOffsets) {
            needsEndOffsets = false;
            var _ = lookUpEndOffsets().thenAcceptAsync(this::acquire, executor).whenComplete((done, failure) -> {
                if (failure != null) {
                    result.completeExceptionally(failure);
                }
            });
        } else {
            result.complete(new PollResult(member, List.of(), latest != null && latest.wasAtLeaseLimit()));
        }
    }

    /** Returns the last stable offset of each partition that responds in time. */
    private CompletionStage<Map<Integer, Long>> lookUpEndOffsets() {
        TopicMetadata topic = backend.topics().topic(request.topic());
        Map<Integer, Long> endOffsets = new ConcurrentHashMap<>();
        CompletableFuture<?>[] lookups = IntStream.range(0, topic.partitionCount())
                .mapToObj(partition -> backend.reader(caller)
                        .offsets(new PartitionKey(topic.id(), partition), OptionalLong.empty())
                        .thenAccept(offsets -> endOffsets.put(partition, offsets.lastStableOffset()))
                        .toCompletableFuture())
                .toArray(CompletableFuture<?>[]::new);
        return CompletableFuture.allOf(lookups)
                .orTimeout(LOOKUP_MILLIS_MAX, TimeUnit.MILLISECONDS)
                .handle((done, thrown) -> Map.copyOf(endOffsets));
    }

    private long remainingMillis() {
        return untilMillis - backend.nowMillis().getAsLong();
    }

    private static boolean isTransient(Throwable thrown) {
        return ApiException.unwrap(thrown) instanceof ApiException known
                && (known.error() instanceof RequestError.CoordinatorUnavailable
                        || known.error() instanceof RequestError.RequestTimedOut
                        || known.error() instanceof RequestError.OutcomeUnknown);
    }
}
