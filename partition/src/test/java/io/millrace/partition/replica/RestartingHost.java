package io.millrace.partition.replica;

import akka.actor.typed.ActorRef;
import akka.actor.typed.Behavior;
import akka.actor.typed.Terminated;
import akka.actor.typed.javadsl.AbstractBehavior;
import akka.actor.typed.javadsl.ActorContext;
import akka.actor.typed.javadsl.Behaviors;
import akka.actor.typed.javadsl.Receive;
import io.millrace.partition.hosting.ReplicaFailure;
import io.millrace.partition.replica.api.PartitionControl;
import io.millrace.partition.routing.ReplicaMessage;
import io.millrace.raft.log.storage.Disk;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.function.Consumer;
import java.util.stream.Stream;
import org.jspecify.annotations.Nullable;

/**
 * The parent of a replica in the tests of this module. It starts another run after a failure, so that tests can check
 * what that run recovers. A broker's own rules for restarts are in the module {@code node}, and are tested there.
 */
final class RestartingHost extends AbstractBehavior<ReplicaMessage> {
    private static final Duration RETRY_DELAY = Duration.ofSeconds(1);

    /** Creates one run, which reports its failure to the argument. */
    interface RunFactory {
        Behavior<ReplicaMessage> create(Consumer<ReplicaFailure> onFailed);
    }

    private record Failed(ReplicaFailure.Kind kind) implements ReplicaMessage {}

    private record Retry() implements ReplicaMessage {}

    private final Disk disk;
    private final RunFactory runs;
    private ActorRef<ReplicaMessage> replica;
    private PartitionControl.@Nullable Reassign reassignment;

    /** The messages for the next run, or null unless the current one is being replaced. */
    private @Nullable List<ReplicaMessage> held;

    static Behavior<ReplicaMessage> create(Disk disk, RunFactory runs) {
        return Behaviors.setup(context -> new RestartingHost(context, disk, runs));
    }

    private RestartingHost(ActorContext<ReplicaMessage> context, Disk disk, RunFactory runs) {
        super(context);
        this.disk = disk;
        this.runs = runs;
        this.replica = start();
    }

    private ActorRef<ReplicaMessage> start() {
        ActorRef<ReplicaMessage> self = getContext().getSelf();
        ActorRef<ReplicaMessage> started =
                getContext().spawnAnonymous(runs.create(failure -> self.tell(new Failed(failure.kind()))));
        getContext().watch(started);
        return started;
    }

    @Override
    public Receive<ReplicaMessage> createReceive() {
        return newReceiveBuilder()
                .onMessage(Failed.class, failed -> switch (failed.kind()) {
                    case NEEDS_RESTART -> restart();
                    case TRANSIENT, OUT_OF_SPACE -> retryLater();
                    case PERMANENT -> this;
                })
                .onMessage(
                        Retry.class, retry -> disk.space().hasReserve() && !disk.isFailing() ? restart() : retryLater())
                .onAnyMessage(this::forward)
                .onSignal(Terminated.class, terminated -> onTerminated())
                .build();
    }

    private Behavior<ReplicaMessage> forward(ReplicaMessage message) {
        reassignment = message instanceof PartitionControl.Reassign latest ? latest : reassignment;
        if (held != null) {
            held.add(message);
        } else {
            replica.tell(message);
        }
        return this;
    }

    private Behavior<ReplicaMessage> retryLater() {
        getContext().scheduleOnce(RETRY_DELAY, getContext().getSelf(), new Retry());
        return this;
    }

    private Behavior<ReplicaMessage> restart() {
        held = new ArrayList<>(Stream.ofNullable(reassignment).toList());
        replica.tell(ReplicaMessage.Stop.INSTANCE);
        return this;
    }

    private Behavior<ReplicaMessage> onTerminated() {
        if (held == null) {
            return Behaviors.stopped();
        }
        replica = start();
        held.forEach(replica::tell);
        held = null;
        return this;
    }
}
