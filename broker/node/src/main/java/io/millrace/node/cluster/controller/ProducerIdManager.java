package io.millrace.node.cluster.controller;

import akka.actor.typed.ActorRef;
import akka.actor.typed.ActorSystem;
import akka.actor.typed.javadsl.AskPattern;
import io.millrace.controller.metadata.MetadataCommand;
import io.millrace.controller.metadata.MetadataResult;
import io.millrace.controller.quorum.MetadataReplica;
import io.millrace.controller.quorum.MetadataView;
import io.millrace.controller.quorum.ProposalOutcome;
import io.millrace.errors.ApiException;
import io.millrace.errors.ClusterError;
import io.millrace.partition.routing.ReplicaMessage;
import java.time.Duration;
import java.util.OptionalLong;
import java.util.Random;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.CompletionStage;
import java.util.function.Supplier;
import java.util.random.RandomGenerator;
import org.jspecify.annotations.Nullable;

/**
 * An allocator of producer ids that are unique for the lifetime of the cluster.
 *
 * <p>The broker proposes blocks of ids directly to the metadata group, and keeps one block in reserve. New producers
 * therefore wait neither for the controller nor for an election. Unused ids are discarded when the broker stops.
 *
 * <p>The low bits of each id are random. A partition accepts any id that starts with sequence 0. If an id invented by
 * one client were later issued to another, that client's first batches would be dropped as duplicates.
 *
 * <p>Thread-safe.
 */
public final class ProducerIdManager {
    private static final Duration TIMEOUT = Duration.ofSeconds(5);

    private static final int RANDOM_BITS = 20;

    /** A range of {@code count} ids that starts at {@code firstId}. */
    record Block(long firstId, int count) {}

    private final Supplier<CompletionStage<Block>> allocation;
    private final RandomGenerator random;
    private long next;
    private long end;
    private @Nullable Block reserve;
    /** Completes when a new block arrives. Null if no allocation is in flight. */
    private @Nullable CompletableFuture<Void> refill;

    public ProducerIdManager(
            ActorSystem<?> system, ActorRef<ReplicaMessage> metadataReplica, MetadataView view, int brokerId) {
        this(
                () -> allocate(
                        system,
                        metadataReplica,
                        new MetadataCommand.AllocateProducerIds(view.current().controllerEpoch(), brokerId)),
                new Random());
    }

    ProducerIdManager(Supplier<CompletionStage<Block>> allocation, RandomGenerator random) {
        this.allocation = allocation;
        this.random = random;
    }

    /** Returns an unused id. Fails with an {@link ApiException} if none is left and the metadata group is unavailable. */
    public CompletionStage<Long> next() {
        OptionalLong id = take();
        CompletionStage<Void> reserved = reserveBlock();
        return id.isPresent()
                ? CompletableFuture.completedFuture(id.getAsLong())
                : reserved.thenCompose(done -> next());
    }

    private synchronized OptionalLong take() {
        if (next == end && reserve != null) {
            next = reserve.firstId();
            end = next + reserve.count();
            reserve = null;
        }
        return next < end
                ? OptionalLong.of((next++ << RANDOM_BITS) | random.nextInt(1 << RANDOM_BITS))
                : OptionalLong.empty();
    }

    /** Allocates the next block, unless one is in reserve or in flight. */
    public CompletionStage<Void> reserveBlock() {
        CompletableFuture<Void> started = new CompletableFuture<>();
        synchronized (this) {
            if (reserve != null) {
                return CompletableFuture.completedFuture(null);
            } else if (refill != null) {
                return refill;
            }
            refill = started;
        }
        var _ = allocation.get().whenComplete((block, thrown) -> completeRefill(started, block, thrown));
        return started;
    }

    private void completeRefill(
            CompletableFuture<Void> pendingRefill, @Nullable Block block, @Nullable Throwable thrown) {
        synchronized (this) {
            refill = null;
            reserve = block;
        }
        if (thrown == null) {
            pendingRefill.complete(null);
        } else {
            pendingRefill.completeExceptionally(ApiException.unwrap(thrown));
        }
    }

    private static CompletionStage<Block> allocate(
            ActorSystem<?> system, ActorRef<ReplicaMessage> metadataReplica, MetadataCommand command) {
        return AskPattern.<ReplicaMessage, ProposalOutcome>ask(
                        metadataReplica,
                        replyTo -> new MetadataReplica.Propose(0, command, replyTo),
                        TIMEOUT,
                        system.scheduler())
                .handle((outcome, thrown) -> {
                    if (outcome instanceof ProposalOutcome.Applied applied
                            && applied.result() instanceof MetadataResult.ProducerIdsAllocated ids) {
                        return new Block(ids.firstId(), ids.count());
                    }
                    // A retry is safe whatever the outcome was. At worst it wastes a block.
                    throw new ClusterError.ControllerUnavailable("the metadata quorum did not allocate producer ids")
                            .asException();
                });
    }
}
