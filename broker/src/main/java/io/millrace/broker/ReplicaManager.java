package io.millrace.broker;

import akka.actor.typed.ActorRef;
import akka.actor.typed.Behavior;
import akka.actor.typed.javadsl.AbstractBehavior;
import akka.actor.typed.javadsl.ActorContext;
import akka.actor.typed.javadsl.Behaviors;
import akka.actor.typed.javadsl.Receive;
import akka.actor.typed.javadsl.TimerScheduler;
import io.millrace.broker.routing.LeaderDirectory;
import io.millrace.controller.ControllerCommand;
import io.millrace.controller.ControllerReply;
import io.millrace.controller.MetadataView;
import io.millrace.controller.metadata.ClusterMetadata;
import io.millrace.controller.metadata.MetadataCommand;
import io.millrace.controller.metadata.Reassignment;
import io.millrace.controller.metadata.TopicMetadata;
import io.millrace.partition.log.Retention;
import io.millrace.partition.replica.PeerRouter;
import io.millrace.partition.replica.ReplicaId;
import io.millrace.partition.replica.PartitionControl;
import io.millrace.partition.replica.ReplicaMessage;
import java.io.IOException;
import java.nio.file.Path;
import java.time.Duration;
import java.util.HashSet;
import java.util.LinkedHashMap;
import java.util.LinkedHashSet;
import java.util.Map;
import java.util.NavigableMap;
import java.util.Optional;
import java.util.Set;
import java.util.TreeMap;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.Executor;
import java.util.function.Supplier;

/**
 * An actor that keeps the local replicas in line with the metadata, including replicas that are the target of a
 * reassignment. It sends each replica its target replica set. It also reports the reassignments that local leaders have
 * completed to the controller, and repeats the report until the metadata reflects it (decision 018).
 *
 * <p>It acts only on metadata that has caught up. Stale metadata may lack a topic whose records are stored here, or
 * still contain a deleted one.
 */
final class ReplicaManager extends AbstractBehavior<ReplicaManager.Command> {
    /** The delay before resending. Replicas are unreachable until this broker is an Up member. */
    private static final Duration RETRY_AFTER = Duration.ofMillis(50);

    private static final Duration TELL_AGAIN_EVERY = Duration.ofSeconds(5);

    /** The delay that batches reassignments which complete at about the same time. */
    private static final Duration REPORT_AFTER = Duration.ofMillis(50);

    private static final Duration REPORT_AGAIN_AFTER = Duration.ofSeconds(1);
    private static final int REPORTED_AT_ONCE = 500;

    sealed interface Command {}

    private record Changed(MetadataView.State state) implements Command {}

    private enum Retry implements Command {
        INSTANCE
    }

    private record Relocated(PartitionControl.Reassigned replica) implements Command {}

    private enum Report implements Command {
        INSTANCE
    }

    private enum TellAgain implements Command {
        INSTANCE
    }

    private enum Reported implements Command {
        INSTANCE
    }

    private record Swept(int deleted) implements Command {}

    private record SweepFailed(Throwable cause) implements Command {}

    private final TimerScheduler<Command> timers;
    private final int brokerId;
    private final MetadataView view;
    private final Supplier<Retention> retention;
    private final PeerRouter replicas;
    private final ActorRef<LeaderDirectory.Command> directory;
    private final ActorRef<ControllerCommand> controller;
    private final ActorRef<PartitionControl.Reassigned> relocated;
    private final ActorRef<ControllerReply> answers;
    private final LeftoverDirectories leftovers;
    private final Executor blocking;

    /** The default retention at the last update. */
    private Retention retentionKnown;
    /** The topics at the last update, by name. */
    private NavigableMap<String, TopicMetadata> topics = new TreeMap<>();

    private final Set<ReplicaId> assigned = new HashSet<>();
    /** Assigned replicas that have not been sent {@code Open} yet. */
    private final Set<ReplicaId> toOpen = new LinkedHashSet<>();
    /** Target replica sets that have not been sent to the replicas yet. */
    private final Map<ReplicaId, PartitionControl.Reassign> toTell = new LinkedHashMap<>();
    /**
     * All reassignments in progress, sent or not. They are resent periodically. If a replica is reassigned back to a
     * broker that is still deleting it, our message is lost with the old actor, and the leader's next message starts
     * the new one.
     */
    private final Map<ReplicaId, PartitionControl.Reassign> underWay = new LinkedHashMap<>();
    /** Completed reassignments that the controller has not committed yet. */
    private final Map<ReplicaId, MetadataCommand.PartitionReassigned> done = new LinkedHashMap<>();

    /** Running replicas whose topic settings may have changed. */
    private final Set<ReplicaId> toReconfigure = new LinkedHashSet<>();

    private boolean sweeping;
    private boolean swept;

    /**
     * Creates the behavior.
     *
     * @param retention supplies the current default retention, for topics that set none
     * @param replicaRoot the parent of the replica directories
     * @param blocking the executor for file deletion
     */
    static Behavior<Command> create(
            int brokerId,
            MetadataView view,
            Supplier<Retention> retention,
            PeerRouter replicas,
            ActorRef<LeaderDirectory.Command> directory,
            ActorRef<ControllerCommand> controller,
            Path replicaRoot,
            Executor blocking) {
        return Behaviors.setup(context -> Behaviors.withTimers(timers -> new ReplicaManager(
                context, timers, brokerId, view, retention, replicas, directory, controller, replicaRoot, blocking)));
    }

    private ReplicaManager(
            ActorContext<Command> context,
            TimerScheduler<Command> timers,
            int brokerId,
            MetadataView view,
            Supplier<Retention> retention,
            PeerRouter replicas,
            ActorRef<LeaderDirectory.Command> directory,
            ActorRef<ControllerCommand> controller,
            Path replicaRoot,
            Executor blocking) {
        super(context);
        this.timers = timers;
        this.brokerId = brokerId;
        this.view = view;
        this.retention = retention;
        this.retentionKnown = retention.get();
        this.replicas = replicas;
        this.directory = directory;
        this.controller = controller;
        this.relocated = context.messageAdapter(PartitionControl.Reassigned.class, Relocated::new);
        this.answers = context.messageAdapter(ControllerReply.class, reply -> Reported.INSTANCE);
        this.leftovers = new LeftoverDirectories(replicaRoot, brokerId);
        this.blocking = blocking;
        timers.startTimerWithFixedDelay(TellAgain.INSTANCE, TELL_AGAIN_EVERY);
        view.subscribe(context.messageAdapter(MetadataView.State.class, Changed::new));
    }

    @Override
    public Receive<Command> createReceive() {
        return newReceiveBuilder()
                .onMessage(Changed.class, this::onChanged)
                .onMessageEquals(Retry.INSTANCE, this::onRetry)
                .onMessageEquals(TellAgain.INSTANCE, this::onTellAgain)
                .onMessage(Relocated.class, this::onRelocated)
                .onMessageEquals(Report.INSTANCE, this::onReport)
                .onMessageEquals(Reported.INSTANCE, () -> this)
                .onMessage(Swept.class, this::onSwept)
                .onMessage(SweepFailed.class, this::onSweepFailed)
                .build();
    }

    private Behavior<Command> onChanged(Changed message) {
        if (!message.state().caughtUp()) {
            return this;
        }
        ClusterMetadata metadata = message.state().metadata();
        if (!swept) {
            swept = true;
            sweep();
        }
        NavigableMap<String, TopicMetadata> before = topics;
        topics = metadata.topics();
        Set<Long> gone = new HashSet<>();
        for (TopicMetadata topic : before.values()) {
            TopicMetadata now = topics.get(topic.name());
            if (now == null || now.id() != topic.id()) {
                gone.add(topic.id());
                for (int partition = 0; partition < topic.partitionCount(); partition++) {
                    delete(replicaOf(topic, partition), "its topic was deleted");
                }
            }
        }
        if (!gone.isEmpty()) {
            directory.tell(new LeaderDirectory.Forget(gone));
        }
        for (TopicMetadata topic : topics.values()) {
            TopicMetadata known = before.get(topic.name());
            if (!topic.equals(known)) { // cheap, because an unchanged topic is the same object
                take(topic, Optional.ofNullable(known).filter(earlier -> earlier.id() == topic.id()));
            }
        }
        if (!retention.get().equals(retentionKnown)) {
            retentionKnown = retention.get();
            assigned.stream().filter(replica -> !toOpen.contains(replica)).forEach(toReconfigure::add);
        }
        tell();
        return this;
    }

    private ReplicaId replicaOf(TopicMetadata topic, int partition) {
        return new ReplicaId(topic.name(), topic.id(), partition, brokerId);
    }

    private void take(TopicMetadata topic, Optional<TopicMetadata> before) {
        boolean isAltered = before.filter(known -> !known.settings().equals(topic.settings()))
                .isPresent();
        for (int partition = 0; partition < topic.partitionCount(); partition++) {
            ReplicaId replica = replicaOf(topic, partition);
            Optional<Reassignment> reassignment = topic.reassignment(partition);
            int number = partition;
            boolean isKnown = assigned.contains(replica)
                    && before.flatMap(known -> known.reassignment(number)).equals(reassignment);
            if (!topic.isOn(brokerId, partition) && !isHereAgain(topic, partition)) {
                delete(replica, "its partition was reassigned to other brokers");
            } else if (assigned.add(replica)) {
                toOpen.add(replica);
            } else if (isAltered && !toOpen.contains(replica)) {
                toReconfigure.add(replica);
            }
            if (topic.isOn(brokerId, partition) && reassignment.isPresent() && !isKnown) {
                PartitionControl.Reassign wish = new PartitionControl.Reassign(
                        reassignment.get().index(), Set.copyOf(topic.wanted(partition)), relocated);
                toTell.put(replica, wish);
                underWay.put(replica, wish);
            }
            if (reassignment.flatMap(Reassignment::target).isEmpty()) {
                underWay.remove(replica);
                done.remove(replica);
            }
        }
    }

    /**
     * Checks the latest metadata. The update being processed may be stale, and the leader may already rely on this
     * replica again.
     */
    private boolean isHereAgain(TopicMetadata topic, int partition) {
        return view.current()
                .topic(topic.name())
                .filter(now -> now.id() == topic.id() && now.isOn(brokerId, partition))
                .isPresent();
    }

    private void delete(ReplicaId replica, String why) {
        toOpen.remove(replica);
        toReconfigure.remove(replica);
        toTell.remove(replica);
        underWay.remove(replica);
        done.remove(replica);
        if (assigned.remove(replica)) {
            getContext().getLog().info("Deleting {}: {}", replica.group(), why);
            replicas.tell(replica, ReplicaMessage.Delete.INSTANCE);
        }
    }

    private Behavior<Command> onRetry() {
        tell();
        return this;
    }

    private Behavior<Command> onTellAgain() {
        toTell.putAll(underWay);
        tell();
        return this;
    }

    /**
     * Sends the pending commands, unless the directory cleanup is running. The cleanup might be deleting the directory
     * of a replica that has just been reassigned to this broker.
     */
    private void tell() {
        if (sweeping) {
            return;
        }
        toOpen.removeIf(replica -> replicas.tell(replica, ReplicaMessage.Open.INSTANCE));
        toReconfigure.removeIf(replica -> replicas.tell(replica, PartitionControl.Reconfigure.INSTANCE));
        toTell.entrySet().removeIf(wish -> replicas.tell(wish.getKey(), wish.getValue()));
        if (!toOpen.isEmpty() || !toReconfigure.isEmpty() || !toTell.isEmpty()) {
            timers.startSingleTimer(Retry.INSTANCE, RETRY_AFTER);
        }
    }

    // Completed reassignments.

    private Behavior<Command> onRelocated(Relocated message) {
        ReplicaId replica = message.replica.replica();
        boolean isOpen = Optional.ofNullable(topics.get(replica.topic()))
                .filter(topic -> topic.id() == replica.topicId())
                .flatMap(topic -> topic.reassignment(replica.partition()))
                .filter(known -> known.target().isPresent() && known.index() == message.replica.index())
                .isPresent();
        if (isOpen) {
            done.put(
                    replica,
                    new MetadataCommand.PartitionReassigned(
                            replica.topic(), replica.topicId(), replica.partition(), message.replica.index()));
            timers.startSingleTimer(Report.INSTANCE, REPORT_AFTER);
        }
        return this;
    }

    private Behavior<Command> onReport() {
        if (!done.isEmpty()) {
            controller.tell(new ControllerCommand.CompleteReassignments(
                    done.values().stream().limit(REPORTED_AT_ONCE).toList(), REPORT_AGAIN_AFTER.toMillis(), answers));
            timers.startSingleTimer(Report.INSTANCE, REPORT_AGAIN_AFTER);
        }
        return this;
    }

    // Cleanup of replicas that were removed while this broker was down.

    private void sweep() {
        sweeping = true;
        CompletableFuture<Integer> deleted = CompletableFuture.supplyAsync(
                () -> {
                    try {
                        return leftovers.delete(
                                view::current, replica -> replicas.tell(replica, ReplicaMessage.Delete.INSTANCE));
                    } catch (IOException e) {
                        throw new java.io.UncheckedIOException(e);
                    }
                },
                blocking);
        getContext()
                .pipeToSelf(deleted, (count, thrown) -> thrown == null ? new Swept(count) : new SweepFailed(thrown));
    }

    private Behavior<Command> onSwept(Swept message) {
        if (message.deleted() > 0) {
            getContext()
                    .getLog()
                    .info("Deleted {} orphaned replica directories", message.deleted());
        }
        sweeping = false;
        tell();
        return this;
    }

    private Behavior<Command> onSweepFailed(SweepFailed message) {
        getContext()
                .getLog()
                .warn("Failed to delete some orphaned replica directories", message.cause());
        sweeping = false;
        tell();
        return this;
    }
}
