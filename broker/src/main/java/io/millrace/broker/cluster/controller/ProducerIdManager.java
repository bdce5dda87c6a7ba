package io.millrace.broker.cluster.controller;

import akka.actor.typed.ActorRef;
import akka.actor.typed.ActorSystem;
import akka.actor.typed.javadsl.AskPattern;
import io.millrace.broker.error.ApiError;
import io.millrace.broker.error.ApiException;
import io.millrace.controller.api.ControllerCommand;
import io.millrace.controller.api.ControllerReply;
import java.time.Duration;
import java.util.Random;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.CompletionStage;
import java.util.function.Supplier;
import java.util.random.RandomGenerator;
import org.jspecify.annotations.Nullable;

/**
 * An allocator of producer ids that are unique for the lifetime of the cluster.
 *
 * <p>The controller allocates ids to each broker in blocks, so most requests need no round trip. The rest of a block is
 * discarded when the broker stops.
 *
 * <p>The low bits of each id are random. A partition accepts any id that starts with sequence 0. If an id invented by
 * one client were later issued to another, that client's first batches would be dropped as duplicates.
 *
 * <p>Thread-safe.
 */
public final class ProducerIdManager {
    private static final Duration TIMEOUT = Duration.ofSeconds(5);
    /** How much earlier the controller times out than the caller, so that the caller gets a specific error. */
    private static final Duration TIMEOUT_MARGIN = Duration.ofMillis(500);

    private static final int RANDOM_BITS = 20;

    /** A range of {@code count} ids that starts at {@code firstId}. */
    record Block(long firstId, int count) {}

    private final Supplier<CompletionStage<Block>> allocation;
    private final RandomGenerator random;
    private long next;
    private long end;
    /** Completes when a new block arrives. Null if no allocation is in flight. */
    private @Nullable CompletableFuture<Void> refill;

    public ProducerIdManager(ActorSystem<?> system, ActorRef<ControllerCommand> controller, int brokerId) {
        this(() -> allocate(system, controller, brokerId), new Random());
    }

    ProducerIdManager(Supplier<CompletionStage<Block>> allocation, RandomGenerator random) {
        this.allocation = allocation;
        this.random = random;
    }

    /**
     * Returns an unused id. Fails with an {@link ApiException} if the block is exhausted and the controller is
     * unavailable.
     */
    public CompletionStage<Long> next() {
        CompletableFuture<Void> pendingRefill;
        boolean startRefill = false;
        synchronized (this) {
            if (next < end) {
                return CompletableFuture.completedFuture((next++ << RANDOM_BITS) | random.nextInt(1 << RANDOM_BITS));
            }
            if (refill == null) {
                refill = new CompletableFuture<>();
                startRefill = true;
            }
            pendingRefill = refill;
        }
        CompletionStage<Long> result = pendingRefill.thenCompose(refilled -> next());
        if (startRefill) {
            CompletionStage<Void> unused = allocation.get().handle((block, thrown) -> {
                completeRefill(pendingRefill, block, thrown);
                return null;
            });
        }
        return result;
    }

    private void completeRefill(
            CompletableFuture<Void> pendingRefill, @Nullable Block block, @Nullable Throwable thrown) {
        synchronized (this) {
            refill = null;
            if (block != null) {
                next = block.firstId();
                end = block.firstId() + block.count();
            }
        }
        if (thrown == null) {
            pendingRefill.complete(null);
        } else {
            pendingRefill.completeExceptionally(ApiException.unwrap(thrown));
        }
    }

    private static CompletionStage<Block> allocate(
            ActorSystem<?> system, ActorRef<ControllerCommand> controller, int brokerId) {
        long controllerTimeoutMillis = TIMEOUT.minus(TIMEOUT_MARGIN).toMillis();
        return AskPattern.<ControllerCommand, ControllerReply>ask(
                        controller,
                        replyTo ->
                                new ControllerCommand.AllocateProducerIds(brokerId, controllerTimeoutMillis, replyTo),
                        TIMEOUT,
                        system.scheduler())
                .handle((reply, thrown) -> {
                    if (reply instanceof ControllerReply.ProducerIdsAllocated ids) {
                        return new Block(ids.firstId(), ids.count());
                    }
                    // A retry is safe whatever the outcome was. At worst it wastes a block.
                    throw new ApiError.ControllerUnavailable(
                                    reply instanceof ControllerReply.Unavailable unavailable
                                            ? unavailable.problem()
                                            : "the controller did not allocate producer ids in time")
                            .asException();
                });
    }
}
