package io.millrace.copy.standby;

import static io.millrace.copy.CopyException.refuseIf;

import io.millrace.client.MillraceClient;
import io.millrace.copy.CopyException;
import io.millrace.copy.CopyListener;
import io.millrace.copy.SourceOptions;
import io.millrace.copy.Tasks;
import io.millrace.copy.checkpoint.Checkpoints;
import io.millrace.copy.checkpoint.Checkpoints.Partition;
import io.millrace.copy.checkpoint.ScheduledMessages;
import io.millrace.copy.checkpoint.StaleCheckpointException;
import io.millrace.copy.kafka.KafkaCluster;
import io.millrace.copy.log.CopierStore;
import io.millrace.protocol.TopicPartition;
import io.millrace.protocol.standby.ClusterRole;
import io.millrace.protocol.standby.ClusterRole.Peer;
import io.millrace.protocol.standby.CopierReport;
import io.millrace.protocol.v1.Checkpoint;
import io.millrace.protocol.v1.Checkpoint.Log;
import io.millrace.protocol.v1.Checkpoint.Topic;
import io.millrace.protocol.v1.StateItem;
import java.time.Duration;
import java.util.ArrayList;
import java.util.HashSet;
import java.util.Iterator;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.Optional;
import java.util.Set;
import java.util.TreeSet;
import java.util.function.LongSupplier;
import java.util.function.ToLongFunction;
import java.util.stream.Collectors;
import java.util.stream.Stream;
import org.jspecify.annotations.Nullable;

/**
 * The work of one copier (docs/dev/recovery.md#the-copier). Records are copied continuously. About every second,
 * the session takes a checkpoint of the primary, which is complete once the copies have all its records:
 *
 * <pre>
 * take ─▶ copy topics, schemas, scheduled messages ─▶ wait for the records ─▶ store ─▶ apply positions ─▶ delete
 * </pre>
 *
 * <p>A checkpoint is stored before it is applied, so a failover can finish what a crash has interrupted. Not
 * thread-safe.
 */
final class StandbySession implements AutoCloseable {
    /**
     * The shortest time between the starts of two checkpoints. The system property is only for a benchmark, which
     * compares with a copier that takes no checkpoints.
     */
    private static final long INTERVAL_MILLIS = Long.getLong("millrace.standby.checkpoint-interval-ms", 700);

    /**
     * After a checkpoint, the copier waits this many times as long as the checkpoint took. That limits the fraction of
     * the time in which the primary's commits are paused.
     */
    static final int WAIT_FACTOR = 4;

    private static final int PENDING_MAX = 8;
    private static final int STUCK_NAMES_MAX = 20;
    private static final int CATCH_UP_ROUNDS_MAX = 10;
    private static final long CAUGHT_UP_MILLIS = 2_000;
    private static final long REPORT_MILLIS = 5_000;

    /**
     * A checkpoint that waits until its records are copied.
     *
     * @param finishedMessages the scheduled messages that the standby still had when the checkpoint was taken, but that
     *     the primary had finished. They are removed from the standby only when their delivered records are copied.
     * @param finishedTopics the topics that the primary has deleted since the checkpoint, after the standby had copied
     *     all their records up to it. The values are those of {@link #identityOf}.
     * @param isOvertaken whether a partial checkpoint has been stored that is at least as new as this one. This one is
     *     then never stored itself, but can become the base of a later partial checkpoint.
     */
    private record Pending(
            long startedMillis,
            Checkpoint checkpoint,
            MissedRecords.Watch missed,
            List<StateItem> finishedMessages,
            Set<String> finishedTopics,
            boolean isOvertaken) {
        /**
         * Returns whether the primary has removed records that this checkpoint needs before they were copied. That does
         * not matter if the primary is a Kafka, because a failover then discards no records.
         */
        boolean lacksRecords() {
            return checkpoint.getAtomic() && missed.affects(checkpoint);
        }

        Pending with(Checkpoint completed) {
            return new Pending(startedMillis, completed, missed, finishedMessages, finishedTopics, isOvertaken);
        }

        Pending overtaken() {
            return new Pending(startedMillis, checkpoint, missed, finishedMessages, finishedTopics, true);
        }
    }

    private final ClusterRole role;
    private final CopyProgress progress;
    private final Primary primary;
    private final CopyTarget standby;
    private final MissedRecords missed;
    private final LongSupplier clock;
    private final Duration timeout;
    private final StuckPartitions stuckPartitions = new StuckPartitions();

    /**
     * The checkpoints that wait for their records, oldest first. When the list is full, a new checkpoint replaces the
     * newest one. If it replaced the oldest, a copier with a long lag would never complete any.
     */
    private final List<Pending> pending = new ArrayList<>();

    private Checkpoint latest = Checkpoint.getDefaultInstance();
    private long latestStartedMillis;
    private final ShareGroupPacer pacer = new ShareGroupPacer();

    /** The topics of the checkpoint that was applied last. */
    private List<Topic> applied = List.of();
    /** How many checkpoints in a row were dropped, because the primary had removed records or topics that they need. */
    private int droppedCheckpoints;

    /** The topics of {@link #latest} whose records are being copied. */
    private List<Topic> copied = List.of();

    /** The latest result of {@link CopyTarget#sourceIds}. */
    private Map<String, String> sourceIds = Map.of();

    /** The standby's state as {@link #take} has read it, or null if a checkpoint has been applied since. */
    private @Nullable Checkpoint standbyState;

    /**
     * @param missed receives the records that the copies of {@code standby} skip
     * @param clock returns monotonic milliseconds
     */
    StandbySession(
            ClusterRole role,
            CopyProgress progress,
            Primary primary,
            CopyTarget standby,
            MissedRecords missed,
            LongSupplier clock,
            Duration timeout) {
        this.role = role;
        this.progress = progress;
        this.primary = primary;
        this.standby = standby;
        this.missed = missed;
        this.clock = clock;
        this.timeout = timeout;
        CheckpointStore.read(role.epoch(), standby.entries()).ifPresent(missed::saveTails);
        if (!CheckpointStore.isExpected(standby.entries())) {
            standby.updateStore(() -> CheckpointStore.none(role.epoch()));
        }
    }

    /** Returns a session that copies into a running standby. */
    static StandbySession open(
            CopierLease lease,
            Primary primary,
            MillraceClient client,
            CopierStore store,
            SourceOptions options,
            CopyListener listener) {
        var missed = new MissedRecords();
        var target = new ConnectedTarget(lease, primary, client, store, missed, options, listener);
        return new StandbySession(
                lease.role, lease.progress, primary, target, missed, Tasks::nowMillis, options.timeout());
    }

    /** Deletes a copy, so that it is copied again. The stored checkpoint is removed first, because it needs that copy. */
    void recopy(String topic) {
        if (standby.sourceIds().containsKey(topic)) {
            standby.updateStore(() -> CheckpointStore.none(role.epoch()));
            standby.deleteTopic(topic);
        }
    }

    /** Copies until the lease is lost. */
    void follow(CopierLease lease, CopyListener listener) {
        for (long reportedMillis = clock.getAsLong(); !lease.isLost(); ) {
            long startedMillis = clock.getAsLong();
            long previousDuration = latest.getDurationMillis();
            lease.attempt("cannot take a checkpoint", this::take);
            // Use the shorter of the last two durations, so that one slow checkpoint does not delay the next one.
            long restMillis = latest.getUnavailableCount() > 0
                    ? 0
                    : WAIT_FACTOR * Math.min(previousDuration, latest.getDurationMillis());
            long dueMillis = Math.max(startedMillis + INTERVAL_MILLIS, clock.getAsLong() + restMillis);
            do {
                Tasks.sleep(20);
                boolean isNextDue = clock.getAsLong() >= dueMillis;
                lease.attemptIfPresent("cannot apply a checkpoint", () -> {
                    Optional<List<String>> problems = applyNewestComplete(isNextDue);
                    problems.ifPresent(it -> lease.reportNow());
                    return problems;
                });
                if (isNextDue) {
                    break;
                }
            } while (!lease.isLost());
            lease.attempt("records", this::recordProblems);
            if (clock.getAsLong() - reportedMillis >= REPORT_MILLIS) {
                reportedMillis = clock.getAsLong();
                listener.onResult(
                        CopyListener.count(Checkpoints.partitionsOf(copied).size(), "partition") + ", lag "
                                + lease.report().lagRecords());
            }
        }
    }

    private List<String> recordProblems() {
        List<String> problems = new ArrayList<>(standby.failures());
        problems.addAll(standby.doubts());
        if (droppedCheckpoints > PENDING_MAX) {
            problems.add(
                    "no checkpoint completes, because the primary deletes or compacts records before they are copied,"
                            + " or deletes their topics");
        }
        if (!pending.isEmpty()
                && clock.getAsLong() - pending.get(0).startedMillis() > CopierReport.SILENCE_MILLIS_MAX) {
            Checkpoints.partitionsOf(pending.get(0).checkpoint().getTopicsList()).stream()
                    .filter(it -> standby.positionOf(it) == it.log().getLastStable()
                            && it.log().getLastStable() < it.log().getEnd())
                    .forEach(it -> problems.add(
                            "an open transaction in " + it.name() + " holds back the checkpoint; end or abort it"));
        }
        return problems;
    }

    /**
     * Takes a checkpoint, and adds it to {@link #pending}. It also copies what need not wait for the checkpoint's
     * records: topics, settings, schemas, access rules and scheduled messages. Returns the problems.
     */
    List<String> take() {
        long startedMillis = clock.getAsLong();
        // The watch needs log start offsets from before the checkpoint, and those of the previous checkpoint are
        // usually good enough. But an application that deletes each finished record moves the log starts all the time.
        // Every checkpoint would then seem to need the records that were deleted since the previous one. If records
        // were missed, the log starts are therefore read again.
        Checkpoint earlier = primary.hasAtomicCheckpoints() && missed.hasNew() ? primary.readLogs() : latest;
        MissedRecords.Watch watch =
                missed.watch(earlier, pending.stream().map(Pending::missed).toList());
        Checkpoint checkpoint = checked(primary.takeCheckpoint());
        progress.onContact(startedMillis);
        if (!latest.getClusterId().isEmpty()) {
            standby.updateSyncedTimes(copied, clock.getAsLong() - latestStartedMillis);
        }
        latest = checkpoint;
        latestStartedMillis = startedMillis;

        List<String> problems = new ArrayList<>();
        Checkpoint state = standby.readState();
        standbyState = state;
        copied = standby.prepareTopics(checkpoint, state, problems);
        sourceIds = standby.sourceIds();
        dropCheckpointsThatNeedDeletedTopics();
        standby.copyRecords(copied);
        standby.compareNewGaps(copied, state);
        Checkpoint extended = primary.copyAhead(
                checkpoint, state, copied.stream().map(Topic::getName).collect(Collectors.toSet()), problems);
        problems.addAll(extended.getUnavailableList());
        if (checkpoint.getUnavailableCount() == 0) {
            stuckPartitions.onCheckpoint(checkpoint, standby::positionOf);
            Checkpoint awaited = extended.getUnavailableCount() == 0
                    ? extended
                    : checkpoint.toBuilder()
                            .addAllUnavailable(extended.getUnavailableList())
                            .build();
            pending.subList(Math.min(pending.size(), PENDING_MAX - 1), pending.size())
                    .clear();
            pending.add(new Pending(
                    startedMillis,
                    awaited,
                    watch,
                    ScheduledMessages.onlyIn(state, checkpoint),
                    new HashSet<>(),
                    /* isOvertaken= */ false));
        }
        return problems;
    }

    /**
     * Handles the topics that the primary has deleted since a pending checkpoint was taken. If the standby has all
     * their records up to that checkpoint, the checkpoint stops waiting for them. Otherwise it can never become
     * complete, and is dropped.
     */
    private void dropCheckpointsThatNeedDeletedTopics() {
        Set<String> existing =
                latest.getTopicsList().stream().map(StandbySession::identityOf).collect(Collectors.toSet());
        for (Iterator<Pending> all = pending.iterator(); all.hasNext(); ) {
            Pending waiting = all.next();
            List<Topic> deleted = waiting.checkpoint().getTopicsList().stream()
                    .filter(it -> !existing.contains(identityOf(it)))
                    .toList();
            if (isCopied(waiting, deleted)) {
                deleted.forEach(it -> waiting.finishedTopics().add(identityOf(it)));
            } else {
                all.remove();
                droppedCheckpoints++;
            }
        }
    }

    private boolean isCopied(Pending waiting, List<Topic> needed) {
        return Checkpoints.partitionsOf(needed).stream()
                .allMatch(it -> copiedEnd(waiting, it) >= it.log().getEnd());
    }

    /** Returns the end of a partition's copy, or {@code Long.MAX_VALUE} if the checkpoint must not wait for it. */
    private long copiedEnd(Pending waiting, Partition partition) {
        return isRecreated(partition.topic()) || waiting.finishedTopics().contains(identityOf(partition.topic()))
                ? Long.MAX_VALUE
                : standby.positionOf(partition);
    }

    /** Identifies a topic. It includes the name, because all topics of a Kafka before 2.8 have the same id. */
    private static String identityOf(Topic topic) {
        return topic.getName() + " " + topic.getId();
    }

    /**
     * Stops all copies if the primary's address leads to another cluster. Returns the checkpoint without the topic
     * of the copier store.
     */
    private Checkpoint checked(Checkpoint checkpoint) {
        try {
            Switchover.checkSource(
                    role,
                    new Peer(checkpoint.getClusterId(), role.peer().address()),
                    role.withEpoch(checkpoint.getRole().getEpoch()));
        } catch (CopyException e) {
            standby.copyRecords(List.of());
            throw e;
        }
        return Checkpoints.withTopics(checkpoint, topic -> !topic.getName().equals(CopierStore.TOPIC));
    }

    /**
     * Applies the newest complete checkpoint. If there is none, it applies a partial checkpoint, made from the newest
     * one that waits only for stuck partitions. Returns the problems, or empty if nothing was applied.
     *
     * @param readsTails whether to stop waiting for open transactions and stuck partitions. If false, a checkpoint is
     *     applied only if the copies have all its records.
     */
    Optional<List<String>> applyNewestComplete(boolean readsTails) {
        return pollComplete(readsTails).map(this::apply).or(() -> readsTails ? applyPartial() : Optional.empty());
    }

    private Optional<List<String>> applyPartial() {
        for (int i = pending.size() - 1; i >= 0 && !pending.get(i).isOvertaken(); i--) {
            Checkpoint next = pending.get(i).checkpoint();
            List<Partition> stuck = new ArrayList<>();
            boolean waitsForOthers = false;
            for (Partition partition : Checkpoints.partitionsOf(next.getTopicsList())) {
                long end = standby.positionOf(partition);
                if (end < partition.log().getEnd() && stuckPartitions.isStuck(partition, end)) {
                    stuck.add(partition);
                } else {
                    waitsForOthers |= end < partition.log().getLastStable();
                }
            }
            if (!stuck.isEmpty() && !waitsForOthers && next.getAtomic() && next.getUnavailableCount() == 0) {
                return applyPartial(pending.subList(0, i + 1), stuck);
            }
        }
        return Optional.empty();
    }

    /**
     * Applies a partial checkpoint. What depends on the stuck partitions keeps its state from a <em>base</em>: the
     * overtaken checkpoint if its records have been copied by now, and otherwise the stored one.
     *
     * <p>A checkpoint is <em>overtaken</em> once a partial one that is at least as new has been stored. One overtaken
     * checkpoint stays in {@link #pending} as the next base. Otherwise, long transactions that overlap would hold the
     * dependent groups forever, because the partition is stuck again before any newer checkpoint completes.
     *
     * @param replaced a view of {@link #pending}, up to the checkpoint from which the partial one is made
     */
    private Optional<List<String>> applyPartial(List<Pending> replaced, List<Partition> stuck) {
        Pending candidate = replaced.get(replaced.size() - 1);
        Checkpoint next = candidate.checkpoint();
        Optional<Pending> completed = Optional.of(replaced.get(0))
                .filter(it -> it.isOvertaken() && isCopied(it, it.checkpoint().getTopicsList()) && !it.lacksRecords());
        Set<TopicPartition> names = stuck.stream().map(Partition::name).collect(Collectors.toCollection(TreeSet::new));
        Optional<Checkpoint> partial = completed
                .map(Pending::checkpoint)
                .or(() -> CheckpointStore.read(role.epoch(), standby.entries()))
                .filter(base -> next.getTopicsList().stream().noneMatch(this::isRecreated))
                .flatMap(base -> PartialCheckpoint.of(base, next, stuck))
                .flatMap(it -> primary.withTails(
                        it,
                        partition ->
                                names.contains(partition.name()) ? Long.MAX_VALUE : standby.positionOf(partition)));
        partial.ifPresent(missed::saveTails);
        if (partial.isEmpty() || candidate.lacksRecords()) {
            return Optional.empty();
        }
        Pending nextBase = replaced.stream()
                .skip(completed.isPresent() ? 1 : 0)
                .filter(it -> it.checkpoint().getUnavailableCount() == 0)
                .findFirst()
                .orElseThrow();
        replaced.clear();
        pending.add(0, nextBase.overtaken());

        String text =
                names.stream().limit(STUCK_NAMES_MAX).map(Object::toString).collect(Collectors.joining(", "))
                        + (names.size() > STUCK_NAMES_MAX ? " and others" : "");
        standby.updateStore(() -> Map.of(PartialCheckpoint.STUCK, text));
        List<String> problems = new ArrayList<>(completed
                .map(base -> storeAndCleanUp(partial.get(), base, text))
                .orElseGet(() -> storeOnly(partial.get())));
        problems.add("checkpoints continue without " + text + ". Only the positions that are committed in unrelated"
                + " transactions advance; end the open transaction, or repair the copy");
        return Optional.of(problems);
    }

    /**
     * Removes and returns the newest checkpoint whose records are copied, and drops the older ones.
     *
     * @param readsTails whether to stop waiting for open transactions
     */
    private Optional<Pending> pollComplete(boolean readsTails) {
        int before = pending.size();
        pending.removeIf(Pending::lacksRecords);
        droppedCheckpoints += before - pending.size();
        for (int i = pending.size() - 1; i >= 0 && !pending.get(i).isOvertaken(); i--) {
            Pending candidate = pending.get(i);
            Checkpoint checkpoint = candidate.checkpoint();
            Optional<Checkpoint> complete = isCopied(candidate, checkpoint.getTopicsList())
                    ? Optional.of(checkpoint)
                    : readsTails && checkpoint.getUnavailableCount() == 0
                            ? primary.withTails(checkpoint, it -> copiedEnd(candidate, it))
                            : Optional.empty();
            if (complete.isPresent()) {
                pending.subList(0, i + 1).clear();
                missed.saveTails(complete.get());
                // The copies run concurrently, and may have reached their ends by skipping records just now.
                if (candidate.lacksRecords()) {
                    droppedCheckpoints++;
                    return Optional.empty();
                }
                droppedCheckpoints = 0;
                return complete.map(candidate::with);
            }
        }
        return Optional.empty();
    }

    /** Returns whether the standby still has the copy of an earlier topic of the primary with the same name. */
    private boolean isRecreated(Topic topic) {
        return !sourceIds.getOrDefault(topic.getName(), topic.getId()).equals(topic.getId());
    }

    /** Stores and applies a complete checkpoint, and returns the problems. */
    private List<String> apply(Pending complete) {
        Checkpoint checkpoint = complete.checkpoint();
        if (checkpoint.getUnavailableCount() > 0) {
            // The standby has refused scheduled messages, so the checkpoint cannot be stored. Its scheduler may be
            // full. Removing the finished messages frees capacity for the next checkpoint.
            standbyState = null;
            return standby.removeScheduled(complete.finishedMessages());
        } else if (checkpoint.getTopicsList().stream().anyMatch(this::isRecreated)) {
            // The primary has deleted a topic and created another with the same name. The standby now has all output
            // that applications produced from the old topic, so the old copy can be deleted. No pending checkpoint can
            // be stored, because none of them has waited for the records of the new topic.
            standbyState = null;
            pending.clear();
            checkpoint.getTopicsList().stream()
                    .filter(this::isRecreated)
                    .forEach(it -> standby.deleteTopic(it.getName()));
            return List.of();
        }
        return storeAndCleanUp(checkpoint, complete, "");
    }

    /**
     * Stores a partial checkpoint and applies its positions. It deletes nothing, because the held groups may have to
     * read their input again. Returns the problems.
     */
    private List<String> storeOnly(Checkpoint partial) {
        Checkpoint state = takeStandbyState();
        standby.updateStore(() -> CheckpointStore.write(role.epoch(), partial, standby.entries()));
        return standby.applyPositions(pacer.pace(partial, state, clock.getAsLong()), state);
    }

    /**
     * Stores a checkpoint, applies its positions, and deletes what was finished at {@code complete}. Returns the
     * problems.
     *
     * @param stored the complete checkpoint itself, or a partial one that has it as its base
     * @param stuck the names of the stuck partitions, or empty
     */
    private List<String> storeAndCleanUp(Checkpoint stored, Pending complete, String stuck) {
        Checkpoint checkpoint = complete.checkpoint();
        Checkpoint state = takeStandbyState();
        standby.updateStore(() -> {
            Map<String, String> changes =
                    new LinkedHashMap<>(CheckpointStore.write(role.epoch(), stored, standby.entries()));
            // These entries are written after the checkpoint. If a crash leaves their old values, that is safe: the
            // next partial checkpoint holds back more than necessary, and a failover warns without need.
            changes.put(PartialCheckpoint.COMPLETE_VERSION, checkpoint.getCommitVersion());
            changes.put(PartialCheckpoint.STUCK, stuck);
            return changes;
        });
        List<String> problems = new ArrayList<>(standby.removeScheduled(complete.finishedMessages()));
        standby.copyGaps(checkpoint, state);
        problems.addAll(standby.applyPositions(pacer.pace(stored, state, clock.getAsLong()), state));
        // A checkpoint reads the logs one by one. It can see that an application has deleted its input, and yet miss
        // the output that the application wrote just before. After a failover, that work would be lost. The copies are
        // therefore trimmed only to the log starts of the previous checkpoint.
        standby.trim(applied);
        applied = checkpoint.getTopicsList();
        deleteTopics(stored, problems);
        standby.allowCompaction(checkpoint);
        progress.onCheckpoint(complete.startedMillis());
        return problems;
    }

    /** Returns the standby's state for a caller that is about to change it. */
    private Checkpoint takeStandbyState() {
        Checkpoint state = Objects.requireNonNullElseGet(standbyState, standby::readState);
        standbyState = null;
        return state;
    }

    /** Deletes the copies of topics that the checkpoint lacks, unless they were created after it. */
    private void deleteTopics(Checkpoint checkpoint, List<String> problems) {
        Set<String> kept = Stream.concat(
                        Stream.of(checkpoint, latest), pending.stream().map(Pending::checkpoint))
                .flatMap(it -> it.getTopicsList().stream())
                .map(StandbySession::identityOf)
                .collect(Collectors.toSet());
        standby.sourceIds().forEach((name, id) -> {
            if (kept.contains(name + " " + id)) {
                return;
            }
            if (primary.isDeleted(name, id)) {
                standby.deleteTopic(name);
            } else {
                problems.add("the source does not list topic '" + name + "'; check --topics");
            }
        });
    }

    /**
     * The first phase of a promotion, while the primary still accepts writes. It copies in rounds until a round is
     * short, so that the primary is later read-only only briefly. Returns the problems.
     */
    List<String> catchUp() {
        for (int round = 1; ; round++) {
            long startedMillis = clock.getAsLong();
            List<String> problems = copyOnce(Log::getLastStable);
            boolean hasAll = latest.getUnavailableCount() == 0 && copied.size() == latest.getTopicsCount();
            if (round == CATCH_UP_ROUNDS_MAX
                    || (hasAll && round > 1 && clock.getAsLong() - startedMillis < CAUGHT_UP_MILLIS)) {
                refuseIf(!hasAll, "not all topics can be copied: " + String.join("; ", problems));
                return problems;
            }
        }
    }

    /**
     * Completes a last checkpoint of a primary that no longer changes. Throws if it cannot, and returns other problems.
     */
    List<String> drain() {
        long startedMillis = clock.getAsLong();
        pending.clear();
        while (true) {
            List<String> problems = copyOnce(Log::getEnd);
            if (progress.hasCheckpointSince(startedMillis)) {
                refuseIf(
                        Checkpoints.partitionsOf(copied).stream()
                                .anyMatch(
                                        it -> standby.positionOf(it) != it.log().getEnd()),
                        "the primary has accepted further records; stop its producers, and repeat the command");
                standby.trim(applied);
                standby.close();
                return problems;
            }
            refuseIf(
                    clock.getAsLong() - startedMillis > timeout.toMillis(),
                    "cannot complete the last checkpoint: " + String.join("; ", problems));
        }
    }

    /** Like {@link #drain}, for a Kafka. It cannot be sealed, so its logs must not grow for three seconds. */
    List<String> drainIdle() {
        Checkpoint first = primary.takeCheckpoint();
        Tasks.sleep(3_000);
        KafkaCluster.requireIdle(first, primary.takeCheckpoint());
        List<String> problems = drain();
        KafkaCluster.requireIdle(first, primary.takeCheckpoint());
        return problems;
    }

    /**
     * Takes a checkpoint, waits until each copy has reached the offset that {@code offset} selects from its log, and
     * applies the checkpoint if it is complete. Returns the problems.
     */
    List<String> copyOnce(ToLongFunction<Log> offset) {
        pacer.reset(); // A promotion does not apply the stored checkpoint again, so no share group may stay behind.
        try {
            List<String> problems = take();
            standby.awaitCopied(copied, offset);
            applyNewestComplete(true).ifPresent(problems::addAll);
            problems.addAll(standby.doubts());
            return problems;
        } catch (StaleCheckpointException e) {
            return List.of(String.valueOf(e.getMessage()));
        }
    }

    /** Does not wait for calls in progress. The next session changes the role's version, so the brokers refuse them. */
    @Override
    public void close() {
        standby.close();
        primary.close();
    }
}
