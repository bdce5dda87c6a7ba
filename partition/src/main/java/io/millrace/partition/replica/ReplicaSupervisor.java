package io.millrace.partition.replica;

import akka.actor.typed.ActorRef;
import akka.actor.typed.Behavior;
import akka.actor.typed.ChildFailed;
import akka.actor.typed.DispatcherSelector;
import akka.actor.typed.Terminated;
import akka.actor.typed.javadsl.AbstractBehavior;
import akka.actor.typed.javadsl.ActorContext;
import akka.actor.typed.javadsl.Behaviors;
import akka.actor.typed.javadsl.Receive;
import java.io.IOException;
import java.time.Duration;
import java.util.Collections;
import java.util.List;
import java.util.function.Function;
import java.util.function.LongSupplier;
import org.jspecify.annotations.Nullable;

/**
 * The sharded entity that supervises one replica. When the replica has quarantined a corrupted log, or its disk has
 * free space again, the supervisor replaces it with a fresh instance, as a broker restart would. A replica that has
 * failed permanently keeps running to report its error.
 *
 * <p>Only messages addressed by {@link ReplicaId} pass through the supervisor. Callers that have the replica's ActorRef
 * use it directly.
 */
public final class ReplicaSupervisor extends AbstractBehavior<ReplicaMessage> {
    private static final Duration REOPEN_AFTER_MIN = Duration.ofSeconds(1);
    private static final Duration REOPEN_AFTER_MAX = Duration.ofMinutes(1);

    private final Function<Life, Behavior<ReplicaMessage>> replicas;
    private final LongSupplier monotonicMillis;
    private final Deletion deletion;

    private ActorRef<ReplicaMessage> replica;
    private long startedMillis;
    private Duration reopenAfter = REOPEN_AFTER_MIN;
    private boolean deleting;
    private PartitionControl.@Nullable Reassign relocate;

    /**
     * The parameters of one replica instance.
     *
     * @param reopenAfter the minimum delay before a restart if the disk is full; it grows with each unsuccessful
     *     restart
     * @param supervisor notified when the replica has closed its files and can be replaced. The replica keeps
     *     responding to requests until it receives {@link ReplicaMessage.End}.
     */
    public record Life(Duration reopenAfter, ActorRef<BeginAnew> supervisor) {}

    /** Sent by a replica that has closed its files and needs to be replaced. */
    public record BeginAnew(ActorRef<ReplicaMessage> replica) implements ReplicaMessage {}

    /** Deletes the files of a stopped replica, which may have failed before deleting them itself. Blocks. */
    @FunctionalInterface
    public interface Deletion {
        void run() throws IOException;
    }

    private enum Deleted implements ReplicaMessage {
        INSTANCE
    }

    /**
     * Creates the supervisor's behavior.
     *
     * @param replicas creates a replica instance; an instance can also trigger a restart by stopping
     */
    public static Behavior<ReplicaMessage> create(
            LongSupplier monotonicMillis, Deletion deletion, Function<Life, Behavior<ReplicaMessage>> replicas) {
        return Behaviors.setup(actor -> new ReplicaSupervisor(actor, monotonicMillis, deletion, replicas));
    }

    private ReplicaSupervisor(
            ActorContext<ReplicaMessage> actor,
            LongSupplier monotonicMillis,
            Deletion deletion,
            Function<Life, Behavior<ReplicaMessage>> replicas) {
        super(actor);
        this.deletion = deletion;
        this.replicas = replicas;
        this.monotonicMillis = monotonicMillis;
        this.replica = start();
    }

    private ActorRef<ReplicaMessage> start() {
        startedMillis = monotonicMillis.getAsLong();
        ActorRef<ReplicaMessage> started = getContext()
                .spawnAnonymous(replicas.apply(
                        new Life(reopenAfter, getContext().getSelf().narrow())));
        getContext().watch(started);
        if (relocate != null) {
            started.tell(relocate);
        }
        return started;
    }

    @Override
    public Receive<ReplicaMessage> createReceive() {
        return newReceiveBuilder()
                .onSignal(ChildFailed.class, this::onFailed)
                .onSignal(
                        Terminated.class,
                        ended -> replica.equals(ended.getRef().<ReplicaMessage>unsafeUpcast()) ? onEnded() : this)
                .onMessage(BeginAnew.class, this::onBeginAnew)
                .onMessageEquals(Deleted.INSTANCE, Behaviors::stopped)
                .onMessageEquals(ReplicaMessage.Delete.INSTANCE, this::onDelete)
                .onMessage(PartitionControl.Reassign.class, this::onRelocate)
                .onAnyMessage(this::onMessage)
                .build();
    }

    private Behavior<ReplicaMessage> onMessage(ReplicaMessage message) {
        replica.tell(message);
        return this;
    }

    /** Remembers the reassignment, so that a restarted replica receives it too. */
    private Behavior<ReplicaMessage> onRelocate(PartitionControl.Reassign message) {
        relocate = message;
        return onMessage(message);
    }

    private Behavior<ReplicaMessage> onDelete() {
        deleting = true;
        return onMessage(ReplicaMessage.Delete.INSTANCE);
    }

    /** Replaces the replica. The old instance still responds to the messages already forwarded to it. */
    private Behavior<ReplicaMessage> onBeginAnew(BeginAnew anew) {
        if (!deleting && anew.replica().equals(replica)) {
            startAgain();
            anew.replica().tell(ReplicaMessage.End.INSTANCE);
        }
        return this;
    }

    private Behavior<ReplicaMessage> onEnded() {
        if (deleting) {
            deleteFiles();
        } else {
            startAgain();
        }
        return this;
    }

    /** Deletes the files in a child actor, so that the supervisor cannot terminate before the deletion is done. */
    private void deleteFiles() {
        ActorRef<ReplicaMessage> self = getContext().getSelf();
        getContext()
                .spawnAnonymous(
                        Behaviors.setup(child -> {
                            try {
                                deletion.run();
                            } catch (IOException | RuntimeException e) {
                                child.getLog()
                                        .warn("Cannot delete a replica's files; they will be deleted when the broker restarts", e);
                            } finally {
                                self.tell(Deleted.INSTANCE);
                            }
                            return Behaviors.stopped();
                        }),
                        DispatcherSelector.fromConfig(ReplicaContext.LOG_DISPATCHER));
    }

    private void startAgain() {
        boolean soon = monotonicMillis.getAsLong() - startedMillis
                < REOPEN_AFTER_MAX.multipliedBy(2).toMillis();
        reopenAfter = soon ? Collections.min(List.of(reopenAfter.multipliedBy(2), REOPEN_AFTER_MAX)) : REOPEN_AFTER_MIN;
        replica = start();
    }

    /**
     * Handles a bug in the replica. The supervisor stops rather than restarting it into the same failure; sharding
     * starts it again on the next message.
     */
    private Behavior<ReplicaMessage> onFailed(ChildFailed failed) {
        getContext().getLog().error("Replica stopped with an unexpected error", failed.getCause());
        if (deleting) {
            return replica.equals(failed.getRef().<ReplicaMessage>unsafeUpcast()) ? onEnded() : this;
        }
        return Behaviors.stopped();
    }
}
