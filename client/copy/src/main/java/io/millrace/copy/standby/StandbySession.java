package io.millrace.copy.standby;

import static io.millrace.copy.CopyException.refuseIf;

import io.millrace.client.MillraceClient;
import io.millrace.copy.CopyException;
import io.millrace.copy.CopyListener;
import io.millrace.copy.Tasks;
import io.millrace.copy.checkpoint.CheckpointClient;
import io.millrace.copy.checkpoint.Checkpoints;
import io.millrace.copy.checkpoint.Checkpoints.Partition;
import io.millrace.copy.checkpoint.ScheduledMessages;
import io.millrace.copy.checkpoint.StaleCheckpointException;
import io.millrace.copy.log.CopierStore;
import io.millrace.copy.log.RecordCopier;
import io.millrace.copy.mirror.KafkaCluster;
import io.millrace.copy.mirror.SourceOptions;
import io.millrace.protocol.standby.ClusterRole.Peer;
import io.millrace.protocol.standby.CopierReport;
import io.millrace.protocol.v1.Checkpoint;
import io.millrace.protocol.v1.Checkpoint.Log;
import io.millrace.protocol.v1.Checkpoint.Topic;
import io.millrace.protocol.v1.OffsetGap;
import io.millrace.protocol.v1.StateItem;
import java.time.Duration;
import java.util.ArrayList;
import java.util.Collections;
import java.util.HashSet;
import java.util.Iterator;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.Optional;
import java.util.Set;
import java.util.function.Predicate;
import java.util.function.ToLongFunction;
import java.util.stream.Collectors;
import java.util.stream.Stream;
import org.jspecify.annotations.Nullable;

/**
 * The work of one copier (docs/design/recovery.md#checkpoints). Records are copied continuously. About every second,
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
    /** The benchmark raises it, to compare with a copier that takes no checkpoints. */
    private static final long INTERVAL_MILLIS = Long.getLong("millrace.standby.checkpoint-interval-ms", 700);

    /** The copier waits this many times as long as a checkpoint takes, which limits the share of paused commits. */
    static final int WAIT_FACTOR = 4;

    private static final int PENDING_MAX = 8;
    private static final int CATCH_UP_ROUNDS_MAX = 10;
    private static final long CAUGHT_UP_MILLIS = 2_000;
    private static final long REPORT_MILLIS = 5_000;

    /**
     * A checkpoint that waits for its records.
     *
     * @param finishedMessages the scheduled messages that the standby had at that time, and the primary no longer had
     * @param finishedTopics the identities of the topics that were copied, and that the primary has deleted since
     */
    private record Pending(
            long startedMillis, Checkpoint checkpoint, List<StateItem> finishedMessages, Set<String> finishedTopics) {}

    private final CopierLease lease;
    private final Primary primary;
    private final CheckpointClient standby;
    private final CopierStore store;
    private final StandbyTopics topics;
    private final RecordCopier records;
    private final Duration timeout;
    private final CopyListener listener;

    /** Oldest first. If it is full, the newest is replaced, so that the older ones complete even with a long lag. */
    private final List<Pending> pending = new ArrayList<>();

    private Checkpoint latest = Checkpoint.getDefaultInstance();
    private long latestWallMillis;
    /** The topics of the checkpoint that was applied last. */
    private List<Topic> applied = List.of();
    /** How many checkpoints in a row lacked records that the primary had already removed. */
    private int droppedCheckpoints;

    /** The topics of {@link #latest} whose records are being copied. */
    private List<Topic> copied = List.of();

    /** The id of each copy's source, by name. */
    private Map<String, String> sourceIds = Map.of();

    /** The standby's state, or null if a checkpoint has been applied since it was read. */
    private @Nullable Checkpoint own;

    StandbySession(
            CopierLease lease,
            Primary primary,
            MillraceClient target,
            CopierStore store,
            SourceOptions options,
            CopyListener listener) {
        this.lease = lease;
        this.primary = primary;
        this.standby = new CheckpointClient(target);
        this.store = store;
        this.timeout = options.timeout();
        this.listener = listener;
        this.topics = new StandbyTopics(
                target, lease.role, store, options.replicationFactor(), primary.hasAtomicCheckpoints(), listener);
        this.records = new RecordCopier(primary.records(), target, topics, timeout);
        if (!CheckpointStore.isExpected(store.entries())) {
            store.update(() -> CheckpointStore.none(lease.role.epoch()));
        }
        lease.progress.setLags(records::lags);
    }

    /** Deletes a copy, so that it is copied again. The stored checkpoint needs its records, and is given up first. */
    void recopy(String topic) {
        if (topics.sourceIds().containsKey(topic)) {
            store.update(() -> CheckpointStore.none(lease.role.epoch()));
            topics.delete(topic);
        }
    }

    /** Copies until the lease is lost. */
    void follow() {
        for (long reportedMillis = Tasks.nowMillis(); !lease.isLost(); ) {
            long startedMillis = Tasks.nowMillis();
            long previousDuration = latest.getDurationMillis();
            lease.attempt("cannot take a checkpoint", this::take);
            // The shorter of two durations counts, so that one slow checkpoint does not delay the next.
            long restMillis = latest.getUnavailableCount() > 0
                    ? 0
                    : WAIT_FACTOR * Math.min(previousDuration, latest.getDurationMillis());
            long dueMillis = Math.max(startedMillis + INTERVAL_MILLIS, Tasks.nowMillis() + restMillis);
            do {
                Tasks.sleep(20);
                boolean isNextDue = Tasks.nowMillis() >= dueMillis;
                lease.attemptIfPresent("cannot apply a checkpoint", () -> pollComplete(isNextDue)
                        .map(this::apply));
                if (isNextDue) {
                    break;
                }
            } while (!lease.isLost());
            lease.attempt("records", this::recordProblems);
            if (Tasks.nowMillis() - reportedMillis >= REPORT_MILLIS) {
                reportedMillis = Tasks.nowMillis();
                listener.onResult(
                        CopyListener.count(Checkpoints.partitionsOf(copied).size(), "partition") + ", lag "
                                + lease.report().lagRecords());
            }
        }
    }

    private List<String> recordProblems() {
        List<String> problems = new ArrayList<>(records.failures().keySet());
        problems.addAll(topics.doubts());
        if (droppedCheckpoints > PENDING_MAX) {
            problems.add(
                    "no checkpoint completes, because the primary deletes or compacts records before they are copied");
        }
        if (!pending.isEmpty()
                && Tasks.nowMillis() - pending.get(0).startedMillis() > CopierReport.SILENCE_MILLIS_MAX) {
            Checkpoints.partitionsOf(pending.get(0).checkpoint().getTopicsList()).stream()
                    .filter(it -> records.positionOf(it) == it.log().getLastStable()
                            && it.log().getLastStable() < it.log().getEnd())
                    .forEach(it -> problems.add(
                            "an open transaction in " + it.name() + " holds back the checkpoint; end or abort it"));
        }
        return problems;
    }

    /** Takes a checkpoint, and copies what does not have to wait for it. Returns the problems. */
    List<String> take() {
        long startedMillis = Tasks.nowMillis();
        long wallMillis = System.currentTimeMillis();
        Checkpoint checkpoint = checked(primary.takeCheckpoint());
        lease.progress.onContact(startedMillis);
        if (latestWallMillis > 0) {
            topics.updateSyncedTimes(copied, latestWallMillis, records);
        }
        latest = checkpoint;
        latestWallMillis = wallMillis;

        List<String> problems = new ArrayList<>();
        Checkpoint state = standby.readState();
        own = state;
        copied = topics.prepare(checkpoint, state, problems);
        sourceIds = topics.sourceIds();
        dropCheckpointsThatNeedDeletedTopics();
        records.update(copied);
        compareNewGaps(state);
        Checkpoint extended = primary.copyAhead(
                checkpoint, state, copied.stream().map(Topic::getName).collect(Collectors.toSet()), problems);
        problems.addAll(extended.getUnavailableList());
        if (checkpoint.getUnavailableCount() == 0) {
            Checkpoint awaited = extended.getUnavailableCount() == 0
                    ? extended
                    : checkpoint.toBuilder()
                            .addAllUnavailable(extended.getUnavailableList())
                            .build();
            pending.subList(Math.min(pending.size(), PENDING_MAX - 1), pending.size())
                    .clear();
            pending.add(
                    new Pending(startedMillis, awaited, ScheduledMessages.onlyIn(state, checkpoint), new HashSet<>()));
        }
        return problems;
    }

    /**
     * Checks whether the standby has records in the primary's offset gaps. It skips the gaps that a complete checkpoint
     * has already stored in the standby, because those were checked before.
     */
    private void compareNewGaps(Checkpoint standbyState) {
        Map<String, Topic> existing = Checkpoints.topicsOf(standbyState);
        for (Topic topic : copied) {
            Topic copy = existing.get(topic.getName());
            for (OffsetGap gap : topic.getGapsList()) {
                boolean isNew = copy != null
                        && gap.getPartition() < copy.getPartitionsCount()
                        && !copy.getGapsList().contains(gap);
                if (isNew) {
                    records.compareGap(new Partition(topic, gap.getPartition()), gap.getFrom(), gap.getUntil());
                }
            }
        }
    }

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

    private long copiedEnd(Pending waiting, Partition partition) {
        return isRecreated(partition.topic()) || waiting.finishedTopics().contains(identityOf(partition.topic()))
                ? Long.MAX_VALUE
                : records.positionOf(partition);
    }

    /** Before Kafka 2.8, all topics have the same id. */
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
                    lease.role,
                    new Peer(checkpoint.getClusterId(), lease.role.peer().address()),
                    lease.role.withEpoch(checkpoint.getRole().getEpoch()));
        } catch (CopyException e) {
            records.update(List.of());
            throw e;
        }
        return withTopics(checkpoint, topic -> !topic.getName().equals(CopierStore.TOPIC));
    }

    static Checkpoint withTopics(Checkpoint checkpoint, Predicate<Topic> isKept) {
        return checkpoint.toBuilder()
                .clearTopics()
                .addAllTopics(checkpoint.getTopicsList().stream().filter(isKept).toList())
                .build();
    }

    /**
     * Removes and returns the newest checkpoint whose records are copied, and drops the older ones.
     *
     * @param readsTails whether to stop waiting for open transactions
     */
    private Optional<Pending> pollComplete(boolean readsTails) {
        for (int i = pending.size() - 1; i >= 0; i--) {
            Pending candidate = pending.get(i);
            Checkpoint checkpoint = candidate.checkpoint();
            Optional<Checkpoint> complete = isCopied(candidate, checkpoint.getTopicsList())
                    ? Optional.of(checkpoint)
                    : readsTails && checkpoint.getUnavailableCount() == 0
                            ? primary.withTails(checkpoint, it -> copiedEnd(candidate, it))
                            : Optional.empty();
            if (complete.isPresent()) {
                pending.subList(0, i + 1).clear();
                boolean mayLackRecords =
                        checkpoint.getAtomic() && topics.lastMissedRecordsMillis() >= candidate.startedMillis();
                droppedCheckpoints = mayLackRecords ? droppedCheckpoints + 1 : 0;
                return complete.filter(it -> !mayLackRecords)
                        .map(it -> new Pending(
                                candidate.startedMillis(),
                                it,
                                candidate.finishedMessages(),
                                candidate.finishedTopics()));
            }
        }
        return Optional.empty();
    }

    private boolean isRecreated(Topic topic) {
        return !sourceIds.getOrDefault(topic.getName(), topic.getId()).equals(topic.getId());
    }

    /** Stores and applies a complete checkpoint, and returns the problems. */
    private List<String> apply(Pending complete) {
        Checkpoint checkpoint = complete.checkpoint();
        Checkpoint state = Objects.requireNonNullElseGet(own, standby::readState);
        own = null;
        List<String> problems = Collections.synchronizedList(new ArrayList<>());
        if (checkpoint.getUnavailableCount() > 0) {
            // The standby has refused scheduled messages. If it is full, only this makes room for them.
            removeFinishedMessages(complete, problems);
            return problems;
        } else if (checkpoint.getTopicsList().stream().anyMatch(this::isRecreated)) {
            // All output of the old topic is copied now. Only a later checkpoint can have the records of the new one.
            pending.clear();
            checkpoint.getTopicsList().stream().filter(this::isRecreated).forEach(it -> topics.delete(it.getName()));
            return problems;
        }
        store.update(() -> CheckpointStore.write(lease.role.epoch(), checkpoint, store.entries()));
        removeFinishedMessages(complete, problems);
        copyGaps(checkpoint, state);
        problems.addAll(new PositionCopier(standby, store).apply(checkpoint, state));
        // A checkpoint reads all logs at once. It can see that an input was deleted, and miss the output that was
        // written
        // just before. Only the next checkpoint is certain to have that output.
        records.trim(applied);
        applied = checkpoint.getTopicsList();
        deleteTopics(checkpoint, problems);
        topics.allowCompaction(checkpoint);
        lease.onCheckpoint(complete.startedMillis());
        return problems;
    }

    private void removeFinishedMessages(Pending complete, List<String> problems) {
        Tasks.inParallel(
                complete.finishedMessages(),
                it -> Tasks.unlessRefused(Checkpoints.describe(it), problems, () -> standby.write(it)));
    }

    private void copyGaps(Checkpoint checkpoint, Checkpoint state) {
        Map<String, Topic> existing = Checkpoints.topicsOf(state);
        for (Topic topic : checkpoint.getTopicsList()) {
            if (!topic.getGapsList()
                    .equals(existing.getOrDefault(topic.getName(), Topic.getDefaultInstance())
                            .getGapsList())) {
                standby.setGaps(topic.getName(), topics.idOf(topic.getName()), topic.getGapsList());
            }
        }
    }

    /** Deletes the copies of topics that the checkpoint lacks, unless they were created after it. */
    private void deleteTopics(Checkpoint checkpoint, List<String> problems) {
        Set<String> kept = Stream.concat(
                        Stream.of(checkpoint, latest), pending.stream().map(Pending::checkpoint))
                .flatMap(it -> it.getTopicsList().stream())
                .map(StandbySession::identityOf)
                .collect(Collectors.toSet());
        topics.sourceIds().forEach((name, id) -> {
            if (kept.contains(name + " " + id)) {
                return;
            }
            if (primary.isDeleted(name, id)) {
                topics.delete(name);
            } else {
                problems.add("the source does not list topic '" + name + "'; check --topics");
            }
        });
    }

    /** Copies while the primary still accepts writes, until little is left. Returns the problems. */
    List<String> catchUp() {
        for (int round = 1; ; round++) {
            long startedMillis = Tasks.nowMillis();
            List<String> problems = copyOnce(Log::getLastStable);
            boolean hasAll = latest.getUnavailableCount() == 0 && copied.size() == latest.getTopicsCount();
            if (round == CATCH_UP_ROUNDS_MAX
                    || (hasAll && round > 1 && Tasks.nowMillis() - startedMillis < CAUGHT_UP_MILLIS)) {
                refuseIf(!hasAll, "not all topics can be copied: " + String.join("; ", problems));
                return problems;
            }
        }
    }

    /**
     * Completes a last checkpoint of a primary that no longer changes. Throws if it cannot, and returns other problems.
     */
    List<String> drain() {
        long startedMillis = Tasks.nowMillis();
        pending.clear();
        while (true) {
            List<String> problems = copyOnce(Log::getEnd);
            if (lease.progress.hasCheckpointSince(startedMillis)) {
                refuseIf(
                        Checkpoints.partitionsOf(copied).stream()
                                .anyMatch(
                                        it -> records.positionOf(it) != it.log().getEnd()),
                        "the primary has accepted further records; stop its producers, and repeat the command");
                records.trim(applied);
                records.close();
                return problems;
            }
            refuseIf(
                    Tasks.nowMillis() - startedMillis > timeout.toMillis(),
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

    /** Takes a checkpoint, waits until the copies reach an offset of it, and applies it if it is complete. */
    List<String> copyOnce(ToLongFunction<Log> offset) {
        try {
            List<String> problems = take();
            records.awaitCopied(copied, offset);
            pollComplete(true).map(this::apply).ifPresent(problems::addAll);
            problems.addAll(topics.doubts());
            return problems;
        } catch (StaleCheckpointException e) {
            return List.of(String.valueOf(e.getMessage()));
        }
    }

    /** A thread may still be in a call. The next session has another version of the role, which fences it. */
    @Override
    public void close() {
        records.close();
        primary.close();
    }
}
