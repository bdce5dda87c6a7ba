package io.millrace.node.replicas;

import akka.actor.typed.ActorRef;
import akka.actor.typed.Behavior;
import akka.actor.typed.javadsl.AbstractBehavior;
import akka.actor.typed.javadsl.ActorContext;
import akka.actor.typed.javadsl.Behaviors;
import akka.actor.typed.javadsl.Receive;
import akka.actor.typed.javadsl.TimerScheduler;
import io.millrace.common.pacing.Backoff;
import io.millrace.controller.api.ControllerCommand;
import io.millrace.controller.api.ControllerReply;
import io.millrace.controller.metadata.ClusterMetadata;
import io.millrace.controller.metadata.MetadataCommand;
import io.millrace.controller.metadata.Reassignment;
import io.millrace.controller.metadata.TieringRules;
import io.millrace.controller.metadata.TopicMetadata;
import io.millrace.controller.quorum.MetadataView;
import io.millrace.node.routing.LeaderDirectory;
import io.millrace.partition.replica.api.PartitionControl;
import io.millrace.partition.routing.PeerRouter;
import io.millrace.partition.routing.ReplicaId;
import io.millrace.partition.routing.ReplicaMessage;
import io.millrace.raft.log.Retention;
import io.millrace.raft.routing.GroupKey;
import java.io.IOException;
import java.time.Duration;
import java.util.ArrayList;
import java.util.HashSet;
import java.util.LinkedHashMap;
import java.util.LinkedHashSet;
import java.util.List;
import java.util.Map;
import java.util.NavigableMap;
import java.util.Optional;
import java.util.Set;
import java.util.TreeMap;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.Executor;
import java.util.concurrent.TimeUnit;
import java.util.function.Predicate;
import java.util.function.Supplier;
import java.util.stream.Collectors;

/**
 * An actor that keeps the local replicas in line with the metadata, including replicas that are the target of a
 * reassignment. It sends each replica its target replica set. When a local leader completes a reassignment, this actor
 * reports it to the controller, and repeats the report until the metadata reflects it
 * (docs/design/controller.md#replica-reassignment).
 *
 * <p>It acts only on metadata that has caught up. Stale metadata may lack a topic whose records are stored here, or
 * still contain a deleted one.
 */
public final class ReplicaManager extends AbstractBehavior<ReplicaManager.Command> {

    private static final Duration RESEND_INTERVAL = Duration.ofSeconds(5);

    /** The delay that batches reassignments which complete at about the same time. */
    private static final Duration REPORT_DELAY = Duration.ofMillis(50);

    private static final int REPORT_SIZE_MAX = 500;

    public sealed interface Command {}

    private record Changed(MetadataView.State state) implements Command {}

    private enum Retry implements Command {
        INSTANCE
    }

    private record ReassignmentCompleted(PartitionControl.Reassigned replica) implements Command {}

    private enum Report implements Command {
        INSTANCE
    }

    private enum Resend implements Command {
        INSTANCE
    }

    private enum Reported implements Command {
        INSTANCE
    }

    private record CleanupCompleted(int deleted) implements Command {}

    private record CleanupFailed(Throwable cause) implements Command {}

    private final TimerScheduler<Command> timers;
    private final int brokerId;
    private final MetadataView view;
    private final Supplier<Retention> retention;
    private final PeerRouter replicas;
    private final ActorRef<LeaderDirectory.Command> directory;
    private final ActorRef<ControllerCommand> controller;
    private final ActorRef<PartitionControl.Reassigned> completionAdapter;
    private final ActorRef<ControllerReply> controllerReplies;
    private final OrphanedReplicaCleaner cleaner;
    private final Executor blocking;

    /** The default retention at the last update. */
    private Retention lastRetention;
    /** The topics at the last update, by name. */
    private NavigableMap<String, TopicMetadata> topics = new TreeMap<>();

    private final Set<ReplicaId> assigned = new HashSet<>();
    /** Assigned replicas that have not been sent {@code Open} yet. */
    private final ReplicaOpenQueue toOpen;

    /** Deleted topics whose replicas have not been notified yet. No client can address them any more. */
    private final List<TopicMetadata> deletedTopics = new ArrayList<>();

    /** Removed replicas whose files no actor deletes, for example because they had not started. */
    private final Set<ReplicaId> toClean = new HashSet<>();
    /** Target replica sets that have not been sent to the replicas yet. */
    private final Map<ReplicaId, PartitionControl.Reassign> unsentReassignments = new LinkedHashMap<>();
    /**
     * All reassignments in progress, sent or not. They are resent periodically. If a replica is reassigned back to a
     * broker that is still deleting it, our message is lost with the old actor, and the leader's next message starts
     * the new one.
     */
    private final Map<ReplicaId, PartitionControl.Reassign> activeReassignments = new LinkedHashMap<>();
    /** Completed reassignments that the controller has not committed yet. */
    private final Map<ReplicaId, MetadataCommand.PartitionReassigned> completedReassignments = new LinkedHashMap<>();

    /** Running replicas whose topic settings may have changed. */
    private final Set<ReplicaId> toReconfigure = new LinkedHashSet<>();

    private boolean cleanupRunning;

    /** Whether all directories must be checked, which the first metadata requires. */
    private boolean cleanupNeeded;

    private boolean caughtUp;

    /**
     * Creates the behavior.
     *
     * @param retention supplies the current default retention, for topics that set none
     * @param blocking the executor for file deletion
     */
    public static Behavior<Command> create(
            int brokerId,
            MetadataView view,
            Supplier<Retention> retention,
            PeerRouter replicas,
            ReplicaOpenQueue toOpen,
            ActorRef<LeaderDirectory.Command> directory,
            ActorRef<ControllerCommand> controller,
            OrphanedReplicaCleaner cleaner,
            Executor blocking) {
        return Behaviors.setup(context -> Behaviors.withTimers(timers -> new ReplicaManager(
                context,
                timers,
                brokerId,
                view,
                retention,
                replicas,
                toOpen,
                directory,
                controller,
                cleaner,
                blocking)));
    }

    private ReplicaManager(
            ActorContext<Command> context,
            TimerScheduler<Command> timers,
            int brokerId,
            MetadataView view,
            Supplier<Retention> retention,
            PeerRouter replicas,
            ReplicaOpenQueue toOpen,
            ActorRef<LeaderDirectory.Command> directory,
            ActorRef<ControllerCommand> controller,
            OrphanedReplicaCleaner cleaner,
            Executor blocking) {
        super(context);
        this.timers = timers;
        this.brokerId = brokerId;
        this.view = view;
        this.retention = retention;
        this.lastRetention = retention.get();
        this.replicas = replicas;
        this.toOpen = toOpen;
        this.directory = directory;
        this.controller = controller;
        this.completionAdapter = context.messageAdapter(PartitionControl.Reassigned.class, ReassignmentCompleted::new);
        this.controllerReplies = context.messageAdapter(ControllerReply.class, reply -> Reported.INSTANCE);
        this.cleaner = cleaner;
        this.blocking = blocking;
        timers.startTimerWithFixedDelay(Resend.INSTANCE, RESEND_INTERVAL);
        view.subscribe(context.messageAdapter(MetadataView.State.class, Changed::new));
    }

    @Override
    public Receive<Command> createReceive() {
        return newReceiveBuilder()
                .onMessage(Changed.class, this::onChanged)
                .onMessageEquals(Retry.INSTANCE, this::onRetry)
                .onMessageEquals(Resend.INSTANCE, this::onResend)
                .onMessage(ReassignmentCompleted.class, this::onReassignmentCompleted)
                .onMessageEquals(Report.INSTANCE, this::onReport)
                .onMessageEquals(Reported.INSTANCE, () -> this)
                .onMessage(CleanupCompleted.class, this::onCleanupCompleted)
                .onMessage(CleanupFailed.class, this::onCleanupFailed)
                .build();
    }

    private Behavior<Command> onChanged(Changed message) {
        if (!message.state().caughtUp()) {
            return this;
        }
        ClusterMetadata metadata = message.state().metadata();

        NavigableMap<String, TopicMetadata> before = topics;
        topics = metadata.topics();
        int changed = 0;
        for (TopicMetadata topic : before.values()) {
            TopicMetadata now = topics.get(topic.name());
            if (now == null || now.id() != topic.id()) {
                deletedTopics.add(topic);
                changed++;
            }
        }
        for (TopicMetadata topic : topics.values()) {
            TopicMetadata known = before.get(topic.name());
            if (!topic.equals(known)) { // cheap, because an unchanged topic is the same object
                changed++;
                applyTopic(topic, Optional.ofNullable(known).filter(earlier -> earlier.id() == topic.id()));
            }
        }
        toOpen.onTopicsChanged(caughtUp ? changed : 0, nowMillis());
        cleanupNeeded |= !caughtUp;
        caughtUp = true;
        if (!retention.get().equals(lastRetention)) {
            lastRetention = retention.get();
            assigned.stream().filter(replica -> !toOpen.isWaiting(replica)).forEach(toReconfigure::add);
        }
        sendPending();
        return this;
    }

    private ReplicaId replicaOf(TopicMetadata topic, int partition) {
        return new ReplicaId(topic.name(), topic.id(), partition, brokerId);
    }

    private void applyTopic(TopicMetadata topic, Optional<TopicMetadata> before) {
        // The manifests of a tiered topic contain its partition count.
        boolean isAltered = before.filter(known -> !known.effectiveSettings().equals(topic.effectiveSettings())
                        || !known.gaps().equals(topic.gaps())
                        || (known.partitionCount() != topic.partitionCount() && TieringRules.isTiered(topic)))
                .isPresent();
        for (int partition = 0; partition < topic.partitionCount(); partition++) {
            ReplicaId replica = replicaOf(topic, partition);
            Optional<Reassignment> reassignment = topic.reassignment(partition);
            int number = partition;
            // The number of replicas caps min.insync.replicas.
            boolean isResized = before.filter(known -> known.hasPartition(number)
                            && known.minInSyncReplicas(number, Integer.MAX_VALUE)
                                    != topic.minInSyncReplicas(number, Integer.MAX_VALUE))
                    .isPresent();
            boolean isKnown = assigned.contains(replica)
                    && before.flatMap(known -> known.reassignment(number)).equals(reassignment);
            if (!topic.hasReplicaOn(brokerId, partition) && !isAssignedInLatestMetadata(topic, partition)) {
                delete(replica, "its partition was reassigned to other brokers");
            } else if (assigned.add(replica)) {
                toOpen.add(replica);
                if (!toOpen.isWaiting(replica)) {
                    toReconfigure.add(replica); // Another member has started it, perhaps with older settings.
                }
            } else if ((isAltered || isResized) && !toOpen.isWaiting(replica)) {
                toReconfigure.add(replica);
            }
            if (topic.hasReplicaOn(brokerId, partition) && reassignment.isPresent() && !isKnown) {
                PartitionControl.Reassign command = new PartitionControl.Reassign(
                        reassignment.get().index(), Set.copyOf(topic.targetReplicas(partition)), completionAdapter);
                blocking.execute(() -> cleaner.onReassignment(replica, command.index()));
                unsentReassignments.put(replica, command);
                activeReassignments.put(replica, command);
            }
            if (reassignment.flatMap(Reassignment::target).isEmpty()) {
                activeReassignments.remove(replica);
                completedReassignments.remove(replica);
            }
        }
    }

    /**
     * Checks the latest metadata. The update being processed may be stale, and the leader may already rely on this
     * replica again.
     */
    private boolean isAssignedInLatestMetadata(TopicMetadata topic, int partition) {
        return view.current()
                .topic(topic.name())
                .filter(now -> now.id() == topic.id() && now.hasReplicaOn(brokerId, partition))
                .isPresent();
    }

    private static long nowMillis() {
        return TimeUnit.NANOSECONDS.toMillis(System.nanoTime());
    }

    private void deleteTopics() {
        for (TopicMetadata topic : deletedTopics) {
            for (int partition = 0; partition < topic.partitionCount(); partition++) {
                delete(replicaOf(topic, partition), "its topic was deleted");
            }
        }
        directory.tell(new LeaderDirectory.RemoveTopics(
                deletedTopics.stream().map(TopicMetadata::id).collect(Collectors.toSet())));
        deletedTopics.clear();
    }

    private void delete(ReplicaId replica, String reason) {
        boolean hasStarted = toOpen.remove(replica);
        toReconfigure.remove(replica);
        unsentReassignments.remove(replica);
        activeReassignments.remove(replica);
        completedReassignments.remove(replica);
        if (!assigned.remove(replica)) {
            return;
        }
        if (!cleaner.isRemovalRecorded(replica)) {
            toClean.add(replica); // The cleaner sets its files aside.
        } else {
            getContext().getLog().info("Deleting {}: {}", replica.group(), reason);
            if (!replicas.send(replica, ReplicaMessage.Delete.INSTANCE) || !hasStarted) {
                toClean.add(replica);
            }
        }
    }

    private Behavior<Command> onRetry() {
        sendPending();
        return this;
    }

    private Behavior<Command> onResend() {
        unsentReassignments.putAll(activeReassignments);
        cleaner.refreshOrphans(blocking);
        sendPending();
        return this;
    }

    /**
     * Sends the pending commands, unless the directory cleanup is running. The cleanup might be deleting the directory
     * of a replica that has just been reassigned to this broker.
     */
    private void sendPending() {
        boolean isPaused = toOpen.isPaused(nowMillis());
        if (!isPaused && !deletedTopics.isEmpty()) {
            deleteTopics();
        }
        if ((cleanupNeeded || !toClean.isEmpty()) && !cleanupRunning) {
            startCleanup(
                    cleanupNeeded
                            ? any -> true
                            : toClean.stream().map(ReplicaId::groupKey).collect(Collectors.toSet())::contains);
            cleanupNeeded = false;
            toClean.clear();
        }
        toReconfigure.removeIf(
                replica -> replicas.send(replica, PartitionControl.Reconfigure.INSTANCE)); // These are running.
        if (cleanupRunning) {
            return;
        }
        if (!isPaused) {
            toOpen.openNext(nowMillis(), replica -> replicas.send(replica, ReplicaMessage.Open.INSTANCE));
        }

        unsentReassignments
                .entrySet()
                .removeIf(command -> !canWait(command.getKey()) && replicas.send(command.getKey(), command.getValue()));
        if (isPaused || !toOpen.isEmpty() || !toReconfigure.isEmpty() || !unsentReassignments.isEmpty()) {
            // Replicas wait for their turn, and are unreachable until this broker is Up in the Akka cluster.
            timers.startSingleTimer(Retry.INSTANCE, Backoff.PROPAGATION.delay());
        }
    }

    /** The target of a reassignment that completed long ago is no reason to open a replica before its turn. */
    private boolean canWait(ReplicaId replica) {
        return toOpen.isWaiting(replica) && !activeReassignments.containsKey(replica);
    }

    // Completed reassignments.

    private Behavior<Command> onReassignmentCompleted(ReassignmentCompleted message) {
        ReplicaId replica = message.replica.replica();
        boolean isInProgress = Optional.ofNullable(topics.get(replica.topic()))
                .filter(topic -> topic.id() == replica.topicId())
                .flatMap(topic -> topic.reassignment(replica.partition()))
                .filter(known -> known.target().isPresent() && known.index() == message.replica.index())
                .isPresent();
        if (isInProgress) {
            completedReassignments.put(
                    replica,
                    new MetadataCommand.PartitionReassigned(
                            replica.topic(), replica.topicId(), replica.partition(), message.replica.index()));
            timers.startSingleTimer(Report.INSTANCE, REPORT_DELAY);
        }
        return this;
    }

    private Behavior<Command> onReport() {
        if (!completedReassignments.isEmpty()) {
            controller.tell(new ControllerCommand.CompleteReassignments(
                    completedReassignments.values().stream()
                            .limit(REPORT_SIZE_MAX)
                            .toList(),
                    Backoff.FAULT.delayMillis(),
                    controllerReplies));
            timers.startSingleTimer(Report.INSTANCE, Backoff.FAULT.delay());
        }
        return this;
    }

    // Cleanup of replicas that were removed while this broker was down.

    private void startCleanup(Predicate<GroupKey> selected) {
        cleanupRunning = true;
        CompletableFuture<Integer> deleted = CompletableFuture.supplyAsync(
                () -> {
                    try {
                        return cleaner.clean(
                                selected, replica -> replicas.send(replica, ReplicaMessage.Delete.INSTANCE));
                    } catch (IOException e) {
                        throw new java.io.UncheckedIOException(e);
                    }
                },
                blocking);
        getContext()
                .pipeToSelf(
                        deleted,
                        (count, thrown) -> thrown == null ? new CleanupCompleted(count) : new CleanupFailed(thrown));
    }

    private Behavior<Command> onCleanupCompleted(CleanupCompleted message) {
        if (message.deleted() > 0) {
            getContext().getLog().info("Deleted {} directories of removed replicas", message.deleted());
        }
        cleanupRunning = false;
        sendPending();
        return this;
    }

    private Behavior<Command> onCleanupFailed(CleanupFailed message) {
        getContext().getLog().warn("Failed to delete some orphaned replica directories", message.cause());
        cleanupRunning = false;
        sendPending();
        return this;
    }
}
