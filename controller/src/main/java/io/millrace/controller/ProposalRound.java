package io.millrace.controller;

import io.millrace.controller.api.ControllerCommand;
import io.millrace.controller.liveness.LiveBrokers;
import io.millrace.controller.metadata.ClusterMetadata;
import io.millrace.controller.metadata.MetadataCommand;
import io.millrace.controller.placement.ReplicaWeights;
import java.util.HashSet;
import java.util.Optional;
import java.util.Set;
import java.util.function.Supplier;
import org.jspecify.annotations.Nullable;

/**
 * The proposals that the controller has in flight together (docs/dev/controller.md#many-topics). They create, alter
 * or delete different topics, so the metadata is valid whichever of them commit, and in any order. Every other change
 * has a round of its own.
 *
 * <p>Pure, and not thread-safe.
 */
final class ProposalRound {

    static final int PROPOSALS_MAX = 256;

    private final LiveBrokers live;
    private final Supplier<ReplicaWeights> weigh;
    private final Set<String> topics = new HashSet<>();

    private ClusterMetadata metadata;
    private @Nullable ReplicaWeights weights;
    private boolean closed;

    /** @param metadata includes all earlier rounds */
    ProposalRound(ClusterMetadata metadata, LiveBrokers live, Supplier<ReplicaWeights> weigh) {
        this.metadata = metadata;
        this.live = live;
        this.weigh = weigh;
    }

    /** Returns the metadata to decide on. It has this round's new partitions, so placement and limits count them. */
    ClusterMetadata metadata() {
        return metadata;
    }

    LiveBrokers live() {
        return live;
    }

    /** Returns the weights of the partitions, which are computed at most once in a round. */
    ReplicaWeights weights() {
        if (weights == null) {
            weights = weigh.get();
        }
        return weights;
    }

    /** Returns whether a request may be decided before the proposals of this round have their outcomes. */
    boolean admits(ControllerCommand.Request request) {
        return !closed
                && topics.size() < PROPOSALS_MAX
                && topicOf(request).filter(topic -> !topics.contains(topic)).isPresent();
    }

    /** @param after the result of applying the command to {@link #metadata()} */
    void add(ControllerCommand.Request request, MetadataCommand command, ClusterMetadata after) {
        topicOf(request).ifPresentOrElse(topics::add, this::close);
        // A deletion may still fail, so no other topic can use its part of a limit yet.
        if (!(command instanceof MetadataCommand.DeleteTopic)) {
            metadata = after;
        }
    }

    /** Admits no more requests. Call it before the first response, because that client expects to see its change. */
    void close() {
        closed = true;
    }

    private static Optional<String> topicOf(ControllerCommand.Request request) {
        return switch (request) {
            case ControllerCommand.OnBehalfOf client -> topicOf(client.request());
            case ControllerCommand.CreateTopic create -> Optional.of(create.name());
            case ControllerCommand.AlterTopic alter -> Optional.of(alter.name());
            default ->
                request instanceof ControllerCommand.DeleteTopic delete ? Optional.of(delete.name()) : Optional.empty();
        };
    }
}
