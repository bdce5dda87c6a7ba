package io.millrace.requests.recovery;

import akka.actor.typed.ActorRef;
import akka.actor.typed.Behavior;
import akka.actor.typed.DispatcherSelector;
import akka.actor.typed.SupervisorStrategy;
import akka.actor.typed.javadsl.ActorContext;
import akka.actor.typed.javadsl.Behaviors;
import io.millrace.common.serialization.JacksonSerializable;
import io.millrace.common.serialization.SerialName;
import io.millrace.controller.metadata.ClusterMetadata;
import io.millrace.controller.metadata.MetadataCommand;
import io.millrace.controller.metadata.TopicMetadata;
import io.millrace.node.lifecycle.StoredReplicas;
import io.millrace.partition.routing.ReplicaId;
import io.millrace.protocol.TopicName;
import io.millrace.protocol.record.CorruptRecordBatchException;
import io.millrace.raft.log.LogCorruptedException;
import io.millrace.raft.runtime.RaftContext;
import io.millrace.raft.transport.PeerMessaging;
import java.io.IOException;
import java.time.Duration;
import java.util.List;
import java.util.Optional;
import java.util.concurrent.CompletionStage;
import java.util.function.Supplier;

/**
 * The service that reads the logs of this broker's replicas for a recovery, and the client of that service on all
 * brokers. It never changes a file. Thread-safe.
 */
public final class LogSurveyor {
    private static final String SERVICE = "log-survey";

    /** How much of the end of a log is searched for transaction markers. */
    private static final long TAIL_BYTES = 8 << 20;

    /**
     * A request for the logs of replicas.
     *
     * @param stopped whether the replicas must have stopped for a recovery. Otherwise their logs may be changing.
     */
    @SerialName("recovery.survey")
    record Survey(List<MetadataCommand.PartitionGeneration> partitions, boolean stopped, ActorRef<Surveyed> replyTo)
            implements JacksonSerializable {}

    /** @param survivors in the order of the request; empty if the broker's replicas are not in that state yet */
    @SerialName("recovery.surveyed")
    record Surveyed(List<Survivor> survivors, CommitEvidence commits) implements JacksonSerializable {}

    private final PeerMessaging messaging;
    private final ActorRef<Survey> local;
    private final int brokerId;
    private final Supplier<ClusterMetadata> metadata;
    private final StoredReplicas replicas;

    /** Starts the actor that reads the logs, as a child of the context's actor. */
    public LogSurveyor(
            ActorContext<?> context, int brokerId, Supplier<ClusterMetadata> metadata, StoredReplicas replicas) {
        this.messaging = PeerMessaging.of(context.getSystem());
        this.brokerId = brokerId;
        this.metadata = metadata;
        this.replicas = replicas;
        Behavior<Survey> behavior = Behaviors.receiveMessage(request -> {
            request.replyTo().tell(survey(request));
            return Behaviors.same();
        });
        // The actor has no state, so a restart loses only one response.
        this.local = context.spawn(
                Behaviors.supervise(behavior).onFailure(SupervisorStrategy.restart()),
                "log-surveyor",
                DispatcherSelector.fromConfig(RaftContext.SNAPSHOT_DISPATCHER));
        messaging.register(SERVICE, Survey.class, local::tell);
    }

    /** Returns empty if the broker cannot be reached. The stage fails if the broker does not respond in time. */
    Optional<CompletionStage<Surveyed>> ask(
            int broker, List<MetadataCommand.PartitionGeneration> partitions, boolean stopped, Duration timeout) {
        return Optional.ofNullable(
                        broker == brokerId
                                ? local
                                : messaging.<Survey>refsTo(SERVICE).get(broker))
                .map(service -> messaging.<Survey, Surveyed>ask(
                        service, replyTo -> new Survey(partitions, stopped, replyTo), timeout));
    }

    private Surveyed survey(Survey request) {
        ClusterMetadata current = metadata.get();
        CommitEvidence commits = CommitEvidence.empty();
        if (!request.partitions().stream().allMatch(named -> isReady(current, named, request.stopped()))) {
            return new Surveyed(List.of(), commits);
        }
        List<Survivor> survivors = request.partitions().stream()
                .map(named -> read(idOf(named), current.topic(named.topic()).orElseThrow(), commits))
                .toList();
        return new Surveyed(survivors, commits);
    }

    private boolean isReady(ClusterMetadata current, MetadataCommand.PartitionGeneration named, boolean stopped) {
        return current.topic(named.topic())
                        .filter(topic -> topic.id() == named.topicId())
                        .map(topic -> topic.recoveryOf(named.partition()))
                        .filter(recovery ->
                                recovery.generation() == named.generation() && (recovery.stopped() || !stopped))
                        .isPresent()
                && (stopped ? replicas.isSuspended(idOf(named)) : replicas.isAssigned(idOf(named)));
    }

    private ReplicaId idOf(MetadataCommand.PartitionGeneration named) {
        return new ReplicaId(named.topic(), named.topicId(), named.partition(), brokerId);
    }

    private Survivor read(ReplicaId id, TopicMetadata topic, CommitEvidence commits) {
        // The log of a transaction coordinator is short, and a decision can be anywhere in it.
        long tailBytes = id.topic().equals(TopicName.TRANSACTIONS) ? Long.MAX_VALUE : TAIL_BYTES;
        try {
            return replicas.survey(id, topic, tailBytes, batch -> commits.add(id.topic(), batch))
                    .map(Survivor::of)
                    .orElse(Survivor.WITHOUT_LOG);
        } catch (LogCorruptedException | CorruptRecordBatchException e) {
            return Survivor.CORRUPT;
        } catch (IOException e) {
            return Survivor.unavailable(
                    "cannot read its log (" + e.getMessage() + "); repair its disk, or stop it and declare it lost");
        }
    }
}
