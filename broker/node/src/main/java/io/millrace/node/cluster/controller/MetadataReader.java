package io.millrace.node.cluster.controller;

import akka.actor.typed.ActorRef;
import akka.actor.typed.ActorSystem;
import akka.actor.typed.javadsl.AskPattern;
import io.millrace.common.pacing.Backoff;
import io.millrace.controller.metadata.ClusterMetadata;
import io.millrace.controller.quorum.MetadataReplica;
import io.millrace.controller.quorum.MetadataView;
import io.millrace.errors.ClusterError;
import io.millrace.partition.routing.ReplicaMessage;
import io.millrace.raft.message.ReadOutcome;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.CompletionStage;
import java.util.concurrent.TimeUnit;

/** Linearizable reads of the cluster metadata (Raft thesis §6.4). They write nothing. Thread-safe. */
public final class MetadataReader {
    private final ActorSystem<?> system;
    private final ActorRef<ReplicaMessage> replica;
    private final MetadataView view;

    public MetadataReader(ActorSystem<?> system, ActorRef<ReplicaMessage> replica, MetadataView view) {
        this.system = system;
        this.replica = replica;
        this.view = view;
    }

    /** Returns metadata with every change that was committed before the call, or fails with CONTROLLER_UNAVAILABLE. */
    public CompletionStage<ClusterMetadata> read(long timeoutMillis) {
        CompletableFuture<ClusterMetadata> result = new CompletableFuture<>();
        requestIndex(result);
        return result.orTimeout(timeoutMillis, TimeUnit.MILLISECONDS).exceptionally(thrown -> {
            throw new ClusterError.ControllerUnavailable("no majority of the metadata quorum could be reached in time")
                    .asException();
        });
    }

    private void requestIndex(CompletableFuture<ClusterMetadata> result) {
        var _ = AskPattern.<ReplicaMessage, ReadOutcome>ask(
                        replica, MetadataReplica.ReadIndex::new, Backoff.FAULT.delay(), system.scheduler())
                .whenComplete((outcome, thrown) -> {
                    if (outcome instanceof ReadOutcome.Ready ready) {
                        awaitIndex(ready.index(), result);
                    } else {
                        retry(Backoff.ELECTION, result, () -> requestIndex(result));
                    }
                });
    }

    private void awaitIndex(long index, CompletableFuture<ClusterMetadata> result) {
        ClusterMetadata current = view.current();
        if (current.appliedIndex() >= index) {
            result.complete(current);
        } else {
            retry(Backoff.PROPAGATION, result, () -> awaitIndex(index, result));
        }
    }

    private void retry(Backoff backoff, CompletableFuture<?> result, Runnable attempt) {
        if (!result.isDone()) {
            system.scheduler().scheduleOnce(backoff.delay(), attempt, system.executionContext());
        }
    }
}
