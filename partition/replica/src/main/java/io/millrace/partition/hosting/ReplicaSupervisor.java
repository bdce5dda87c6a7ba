package io.millrace.partition.hosting;

import akka.actor.typed.ActorRef;
import akka.actor.typed.Behavior;
import akka.actor.typed.ChildFailed;
import akka.actor.typed.DispatcherSelector;
import akka.actor.typed.PostStop;
import akka.actor.typed.Terminated;
import akka.actor.typed.javadsl.AbstractBehavior;
import akka.actor.typed.javadsl.ActorContext;
import akka.actor.typed.javadsl.Behaviors;
import akka.actor.typed.javadsl.Receive;
import io.millrace.common.pacing.Backoff;
import io.millrace.partition.replica.api.PartitionControl;
import io.millrace.partition.replica.api.ReplicaSummary;
import io.millrace.partition.routing.ReplicaId;
import io.millrace.partition.routing.ReplicaMessage;
import io.millrace.raft.runtime.RaftContext;
import java.io.IOException;
import java.time.Duration;
import java.util.Optional;
import java.util.function.Function;
import java.util.function.LongSupplier;
import java.util.function.Supplier;
import org.jspecify.annotations.Nullable;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * The sharded entity that supervises one replica. When the replica has quarantined a corrupted log, or its disk works
 * again after an error, the supervisor replaces it with a fresh instance, as a broker restart would. A replica that has
 * failed permanently keeps running to report its error.
 *
 * <p>Only messages addressed by {@link ReplicaId} pass through the supervisor. Callers that have the replica's ActorRef
 * use it directly.
 */
public final class ReplicaSupervisor extends AbstractBehavior<ReplicaMessage> {

    private static final Logger LOG = LoggerFactory.getLogger(ReplicaSupervisor.class);

    private final Function<InstanceContext, Behavior<ReplicaMessage>> replicaFactory;
    private final LongSupplier monotonicMillis;
    private final Deletion deletion;
    private final ReplicaOwner owner;

    private ActorRef<ReplicaMessage> replica;
    private long startedMillis;
    private Duration reopenAfter = Backoff.REPLICA_RESTART.delay();
    private boolean deleting;
    private @Nullable Passivated passivated;
    private Optional<ReplicaSummary> summary = Optional.empty();
    private PartitionControl.@Nullable Reassign reassignment;

    /**
     * The parameters of one replica instance.
     *
     * @param reopenAfter the minimum delay before a restart after a disk error; it grows with each unsuccessful
     *     restart
     * @param supervisor notified when the replica has closed its files and can be replaced. The replica keeps
     *     responding to requests until it receives {@link ReplicaMessage.Stop}.
     */
    public record InstanceContext(Duration reopenAfter, ActorRef<ReplicaMessage> supervisor) {}

    /** Sent by a replica that has closed its files and needs to be replaced. */
    public record RestartRequest(ActorRef<ReplicaMessage> replica) implements ReplicaMessage {}

    /** Deletes the files of a stopped replica, which may have failed before deleting them itself. Blocks. */
    @FunctionalInterface
    public interface Deletion {
        void run() throws IOException;
    }

    /**
     * Sent by a replica that has closed its log in order to passivate.
     *
     * @param store writes the summary to the replica table and returns it, unless the log was not closed cleanly.
     *     Blocks.
     */
    public record Passivated(Supplier<Optional<ReplicaSummary>> store) implements ReplicaMessage {}

    private record Stored(Optional<ReplicaSummary> summary) implements ReplicaMessage {}

    private enum Deleted implements ReplicaMessage {
        INSTANCE
    }

    /**
     * Creates the supervisor's behavior.
     *
     * @param replicaFactory creates a replica instance; an instance can also trigger a restart by stopping
     */
    public static Behavior<ReplicaMessage> create(
            LongSupplier monotonicMillis,
            Deletion deletion,
            ReplicaOwner owner,
            Function<InstanceContext, Behavior<ReplicaMessage>> replicaFactory) {
        return Behaviors.setup(actor -> new ReplicaSupervisor(actor, monotonicMillis, deletion, owner, replicaFactory));
    }

    private ReplicaSupervisor(
            ActorContext<ReplicaMessage> actor,
            LongSupplier monotonicMillis,
            Deletion deletion,
            ReplicaOwner owner,
            Function<InstanceContext, Behavior<ReplicaMessage>> replicaFactory) {
        super(actor);
        this.deletion = deletion;
        this.owner = owner;
        this.replicaFactory = replicaFactory;
        this.monotonicMillis = monotonicMillis;
        this.replica = start();
    }

    private ActorRef<ReplicaMessage> start() {
        startedMillis = monotonicMillis.getAsLong();
        ActorRef<ReplicaMessage> started = getContext()
                .spawnAnonymous(
                        replicaFactory.apply(
                                new InstanceContext(reopenAfter, getContext().getSelf())),
                        DispatcherSelector.sameAsParent());
        getContext().watch(started);
        if (reassignment != null) {
            started.tell(reassignment);
        }
        owner.onStarted(getContext().getSelf(), started);
        return started;
    }

    @Override
    public Receive<ReplicaMessage> createReceive() {
        return newReceiveBuilder()
                .onSignal(ChildFailed.class, this::onFailed)
                .onSignal(
                        Terminated.class,
                        terminated -> replica.equals(terminated.getRef().<ReplicaMessage>unsafeUpcast())
                                ? onTerminated()
                                : this)
                .onMessage(RestartRequest.class, this::onRestartRequest)
                .onMessageEquals(Deleted.INSTANCE, Behaviors::stopped)
                .onMessage(Passivated.class, this::onPassivated)
                .onMessage(Stored.class, this::onStored)
                .onSignal(PostStop.class, signal -> {
                    owner.onStopped(summary);
                    return this;
                })
                .onMessageEquals(ReplicaMessage.Delete.INSTANCE, this::onDelete)
                .onMessage(PartitionControl.Reassign.class, this::onReassign)
                .onAnyMessage(this::onMessage)
                .build();
    }

    private Behavior<ReplicaMessage> onMessage(ReplicaMessage message) {
        replica.tell(message);
        return this;
    }

    /** Remembers the reassignment, so that a restarted replica receives it too. */
    private Behavior<ReplicaMessage> onReassign(PartitionControl.Reassign message) {
        reassignment = message;
        return onMessage(message);
    }

    private Behavior<ReplicaMessage> onDelete() {
        deleting = true;
        return onMessage(ReplicaMessage.Delete.INSTANCE);
    }

    /** Replaces the replica. The old instance still responds to the messages already forwarded to it. */
    private Behavior<ReplicaMessage> onRestartRequest(RestartRequest request) {
        if (!deleting && request.replica().equals(replica)) {
            restart();
            request.replica().tell(ReplicaMessage.Stop.INSTANCE);
        }
        return this;
    }

    private Behavior<ReplicaMessage> onTerminated() {
        if (deleting) {
            deleteFiles();
        } else if (passivated != null) {
            storeSummary(passivated);
        } else {
            restart();
        }
        return this;
    }

    private Behavior<ReplicaMessage> onPassivated(Passivated message) {
        passivated = message;
        return this;
    }

    private void storeSummary(Passivated message) {
        runInChild(() -> new Stored(message.store().get()));
    }

    private Behavior<ReplicaMessage> onStored(Stored message) {
        summary = message.summary();
        return deleting ? onTerminated() : Behaviors.stopped();
    }

    private void deleteFiles() {
        runInChild(() -> {
            try {
                deletion.run();
            } catch (IOException | RuntimeException e) {
                LOG.warn("Cannot delete a replica's files; they will be deleted when the broker restarts", e);
            }
            return Deleted.INSTANCE;
        });
    }

    /** Runs a blocking task in a child actor, so that the supervisor cannot terminate before it is done. */
    private void runInChild(Supplier<ReplicaMessage> task) {
        ActorRef<ReplicaMessage> self = getContext().getSelf();
        getContext()
                .spawnAnonymous(
                        Behaviors.setup(child -> {
                            self.tell(task.get());
                            return Behaviors.stopped();
                        }),
                        DispatcherSelector.fromConfig(RaftContext.LOG_DISPATCHER));
    }

    private void restart() {
        boolean failedQuickly = monotonicMillis.getAsLong() - startedMillis
                < Backoff.REPLICA_RESTART.delayMax().multipliedBy(2).toMillis();
        reopenAfter = Backoff.REPLICA_RESTART.after(failedQuickly ? reopenAfter : Duration.ZERO);
        replica = start();
    }

    /**
     * Handles a bug in the replica. The supervisor stops rather than restarting it into the same failure; sharding
     * starts it again on the next message.
     */
    private Behavior<ReplicaMessage> onFailed(ChildFailed failed) {
        getContext().getLog().error("Replica stopped with an unexpected error", failed.getCause());
        if (deleting) {
            return replica.equals(failed.getRef().<ReplicaMessage>unsafeUpcast()) ? onTerminated() : this;
        }
        return Behaviors.stopped();
    }
}
