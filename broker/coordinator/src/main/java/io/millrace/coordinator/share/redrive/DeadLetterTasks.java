package io.millrace.coordinator.share.redrive;

import static io.millrace.coordinator.share.protocol.ShareMessages.rejected;
import static io.millrace.coordinator.share.protocol.ShareMessages.reply;

import io.millrace.coordinator.format.ShareCommand;
import io.millrace.coordinator.format.ShareReply;
import io.millrace.coordinator.format.StoredCursor;
import io.millrace.coordinator.format.StoredDeadLetterTask;
import io.millrace.coordinator.format.StoredShareMessage;
import io.millrace.coordinator.runtime.CommonMessages;
import io.millrace.coordinator.share.protocol.MessageLocation;
import io.millrace.coordinator.share.protocol.SelectedLetter;
import io.millrace.coordinator.share.protocol.ShareEffect;
import io.millrace.coordinator.share.protocol.ShareLimits;
import io.millrace.coordinator.share.protocol.ShareMessages;
import io.millrace.coordinator.share.protocol.ShareResult;
import io.millrace.coordinator.share.scan.MemoryBudget;
import io.millrace.coordinator.share.scan.ScanPlanner;
import io.millrace.coordinator.share.scan.Withdrawal;
import io.millrace.coordinator.share.state.GroupMemory;
import io.millrace.coordinator.share.state.ShareContext;
import io.millrace.coordinator.share.state.ShareGroupState;
import io.millrace.coordinator.share.state.UnfinishedOffsets;
import io.millrace.coordinator.share.state.UnfinishedOffsets.Stage;
import io.millrace.errors.ApiError;
import io.millrace.errors.RequestError;
import io.millrace.protocol.PartitionKey;
import io.millrace.protocol.v1.DeadLetterTask;
import io.millrace.protocol.v1.DeadLetterTask.Failure;
import io.millrace.protocol.v1.DeadLetterTask.Status;
import java.util.ArrayList;
import java.util.HashMap;
import java.util.HashSet;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.Set;

/**
 * The redrives and purges of one dead-letter queue. A task reads the queue's log once, in steps. Each step commits the
 * task's new position together with the {@link Withdrawal} of its letters, and the next step waits for their write.
 *
 * <p>A letter is taken only while it is waiting in the queue's group. That group also decides the deliveries, so a
 * letter goes either to one redrive, or to a worker of the dead-letter queue.
 */
public final class DeadLetterTasks {
    private static final int STEP_RECORDS_MAX = 500;
    private static final long SECOND_MILLIS = 1_000;

    private final ShareGroupState state;
    private final ShareContext context;
    private final ScanPlanner scans;
    private final TaskTable tasks;
    public final MovePlanner moves;

    /** The task of each selection in flight, by effect id. A new coordinator selects again from the stored position. */
    private final Map<Long, String> selections = new HashMap<>();

    /** When each task that has used up its rate may continue. */
    private final Map<String, Long> pausedUntilMillis = new HashMap<>();

    /** The progress of each task that is ahead of its stored position. */
    private final Map<String, Progress> unstored = new HashMap<>();

    public DeadLetterTasks(ShareGroupState state, ShareContext context, ScanPlanner scans) {
        this.state = state;
        this.context = context;
        this.scans = scans;
        this.tasks = new TaskTable(state);
        this.moves = new MovePlanner(state, context);
    }

    /** The previous coordinator may just have used up the rate of a task. */
    public void onLoaded() {
        for (StoredDeadLetterTask task : tasks.all()) {
            if (TaskTable.isActive(task) && task.getSummary().getMessagesPerSecond() != 0) {
                pausedUntilMillis.put(task.getSummary().getId(), context.nowMillis() + SECOND_MILLIS);
            }
        }
    }

    public List<DeadLetterTask> summaries() {
        return tasks.all().stream().map(StoredDeadLetterTask::getSummary).toList();
    }

    public ShareReply start(ShareCommand.StartTask command) {
        StoredDeadLetterTask.Builder task = command.getTask().toBuilder();
        String id = task.getSummary().getId();
        if (tasks.find(id).isPresent()) {
            return replyWith(id);
        }
        Optional<ApiError> refusal = checkNew(command.getTask()).or(() -> scans.subscribe(command.getTopic()));
        if (refusal.isPresent()) {
            return rejected(refusal.get());
        }
        Map<PartitionKey, Long> firstNeeded = state.firstNeededOffsets();
        long backlog = (long) state.trackedCount() - state.index().moving.size();
        for (StoredDeadLetterTask.Range.Builder range : task.getRemainingBuilderList()) {
            PartitionKey partition = new PartitionKey(task.getTopicId(), range.getPartition());
            backlog += untrackedCount(partition, range);
            range.setOffset(Math.max(range.getOffset(), firstNeeded.getOrDefault(partition, 0L)));
        }
        task.getSummaryBuilder()
                .setStatus(Status.RUNNING)
                .setStartedMillis(context.nowMillis())
                .setBacklogAtStart(backlog);
        tasks.add(withoutEmptyRanges(task));
        return replyWith(id);
    }

    private Optional<ApiError> checkNew(StoredDeadLetterTask task) {
        List<DeadLetterTask> active = tasks.all().stream()
                .filter(TaskTable::isActive)
                .map(StoredDeadLetterTask::getSummary)
                .toList();
        for (DeadLetterTask other : active) {
            if (active.size() >= TaskTable.TASKS_MAX || overlap(other, task.getSummary())) {
                return Optional.of(new RequestError.PolicyViolation("there is already a task running in " + state.name
                        + "; wait for task " + other.getId() + ", or cancel it"));
            }
        }
        return state.memory.check(
                GroupMemory.Part.SETTINGS, (long) ShareGroupState.HEADER_BYTES_FACTOR * task.getSerializedSize());
    }

    private static boolean overlap(DeadLetterTask one, DeadLetterTask other) {
        return one.getTopic().isEmpty()
                || other.getTopic().isEmpty()
                || (one.getTopic().equals(other.getTopic()) && one.getGroup().equals(other.getGroup()));
    }

    private long untrackedCount(PartitionKey partition, StoredDeadLetterTask.RangeOrBuilder log) {
        long position = state.cursors
                .getOrDefault(partition, StoredCursor.getDefaultInstance())
                .getPosition();
        return state.lanes
                        .chunksOf(partition)
                        .mapToLong(it -> it.offsets.count())
                        .sum()
                + context.gaps().apply(partition).countOffsets(Math.max(position, log.getOffset()), log.getEndOffset());
    }

    private static StoredDeadLetterTask.Builder withoutEmptyRanges(StoredDeadLetterTask.Builder task) {
        List<StoredDeadLetterTask.Range> remaining = task.getRemainingList().stream()
                .filter(range -> range.getOffset() < range.getEndOffset())
                .toList();
        return task.clearRemaining().addAllRemaining(remaining);
    }

    public ShareReply cancel(String id) {
        Status status =
                tasks.find(id).map(task -> task.getSummary().getStatus()).orElse(null);
        if (status != Status.RUNNING) {
            return rejected(new RequestError.InvalidRequest(
                    "id", status == null ? "names no task" : "names a task that is " + status + ", not RUNNING"));
        }
        tasks.update(id, task -> task.clearRemaining().getSummaryBuilder().setStatus(Status.CANCELLING));
        return replyWith(id);
    }

    private ShareReply replyWith(String id) {
        return reply().setTask(tasks.find(id).orElseThrow().getSummary()).build();
    }

    public ShareReply moveOne(ShareCommand.MoveOne command) {
        StoredShareMessage letter = command.getLetter();
        PartitionKey partition = MessageLocation.of(letter).partition();
        Optional<ApiError> refusal = scans.subscribe(command.getTopic());
        if (refusal.isPresent()) {
            return rejected(refusal.get());
        }
        var unfinished = new UnfinishedOffsets(state, partition, List.of(letter.getOffset()));
        String name = "dead letter " + partition.partition() + ":" + letter.getOffset();
        Stage stage = unfinished.stageOf(letter.getOffset());
        if (stage == Stage.GONE) {
            return rejected(new RequestError.InvalidRequest(
                    "offset", name + " was already redriven, purged or deleted from " + state.name));
        }
        var withdrawal = new Withdrawal(state, context, unfinished, List.of(letter), command.getLogStartOffset());
        Optional<String> problem = withdrawal.refusal();
        if (stage == Stage.LEASED) {
            problem = Optional.of("a worker of " + state.name + " holds " + name + "; retry when it is visible again");
        } else if (state.index().moving.size() >= ShareLimits.SINGLE_REDRIVES_MAX
                || !state.cursors.containsKey(partition)) {
            problem = Optional.of(state.name + " has no memory for another redrive; retry when the others are written");
        }
        if (problem.isPresent()) {
            return rejected(new RequestError.PolicyViolation(problem.get()));
        }
        withdrawal.run(scans);
        return ShareMessages.DONE;
    }

    /** Returns when a task may continue that waits only for its rate, or {@link Long#MAX_VALUE}. */
    public long nextDeadlineMillis() {
        return pausedUntilMillis.isEmpty()
                ? Long.MAX_VALUE
                : pausedUntilMillis.values().stream().reduce(Long.MAX_VALUE, Math::min);
    }

    /** Starts the next write and the next steps, and ends the tasks that have no work left. */
    public void advance() {
        moves.startWrite();
        pausedUntilMillis.values().removeIf(untilMillis -> untilMillis <= context.nowMillis());
        for (StoredDeadLetterTask task : tasks.all()) {
            String id = task.getSummary().getId();
            if (!TaskTable.isActive(task) || moves.hasLettersOf(id)) {
                continue;
            }
            if (task.getRemainingCount() == 0) {
                unstored.remove(id);
                tasks.update(id, ended -> ended.getSummaryBuilder().setStatus(finalStatus(task.getSummary())));
            } else if (!selections.containsValue(id) && !pausedUntilMillis.containsKey(id)) {
                select(task);
            }
        }
    }

    private static Status finalStatus(DeadLetterTask task) {
        if (task.getStatus() == Status.CANCELLING) {
            return Status.CANCELLED;
        }
        return task.getFailure() == Failure.NO_FAILURE ? Status.COMPLETED : Status.FAILED;
    }

    private void select(StoredDeadLetterTask task) {
        long effectId = context.nextEffectId();
        selections.put(effectId, task.getSummary().getId());
        context.effects.add(new ShareEffect.SelectLetters(
                state.name,
                effectId,
                partitionOf(task),
                progressOf(task).nextOffset,
                Math.max(stepLettersMax(task), GroupMemory.MESSAGES_MIN),
                task.getSummary(),
                CommonMessages.decode(task.getUser())));
    }

    private static PartitionKey partitionOf(StoredDeadLetterTask task) {
        return new PartitionKey(task.getTopicId(), task.getRemaining(0).getPartition());
    }

    /** A step takes at most the letters of one second, and those that the group has memory to track. */
    private int stepLettersMax(StoredDeadLetterTask task) {
        long rate = Integer.toUnsignedLong(task.getSummary().getMessagesPerSecond());
        int fitting =
                Math.clamp(new MemoryBudget(state, context).capacity(), GroupMemory.MESSAGES_MIN, STEP_RECORDS_MAX);
        return rate == 0 ? fitting : (int) Math.min(rate, fitting);
    }

    public void onResult(ShareResult.OfRedrive result) {
        switch (result) {
            case ShareResult.LettersSelected selected ->
                endSelection(selected.effectId()).ifPresent(task -> take(task, selected));
            case ShareResult.SelectionRefused refused ->
                endSelection(refused.effectId()).ifPresent(task -> abort(task, refused.reason()));
            case ShareResult.LettersMoved moved -> moves.onMoved(moved);
            case ShareResult.MoveFailed failed -> moves.onFailed(failed);
            case ShareResult.DestinationDeleted deleted -> moves.onDestinationDeleted(deleted);
        }
    }

    /** Returns the task, unless it was cancelled meanwhile, or belongs to a deleted group. */
    private Optional<StoredDeadLetterTask> endSelection(long effectId) {
        return Optional.ofNullable(selections.remove(effectId))
                .flatMap(tasks::find)
                .filter(task -> task.getRemainingCount() > 0);
    }

    private void abort(StoredDeadLetterTask task, String reason) {
        tasks.update(
                task.getSummary().getId(),
                aborted -> TaskTable.addFailure(aborted.clearRemaining(), Failure.OTHER_FAILURE, reason));
    }

    /**
     * The progress of a task in a partition since its stored position. With key order, a task that has skipped a letter
     * also skips all later letters of that key, which would overtake it. The stored position stays before the first
     * such letter, so a new coordinator finds the keys again.
     */
    private static final class Progress {
        final Set<Long> skippedKeys = new HashSet<>();
        long skipped;
        long nextOffset;

        Progress(long nextOffset) {
            this.nextOffset = nextOffset;
        }
    }

    private Progress progressOf(StoredDeadLetterTask task) {
        return unstored.computeIfAbsent(
                task.getSummary().getId(),
                _ -> new Progress(task.getRemaining(0).getOffset()));
    }

    /** The division of the letters of one selection. */
    private static final class Step {
        final List<StoredShareMessage> taken = new ArrayList<>();
        final List<SelectedLetter> failed = new ArrayList<>();
    }

    private void take(StoredDeadLetterTask task, ShareResult.LettersSelected selected) {
        List<Long> offsets =
                selected.letters().stream().map(it -> it.message().getOffset()).toList();
        var unfinished = new UnfinishedOffsets(state, partitionOf(task), offsets);
        if (!state.cursors.containsKey(unfinished.partition)) {
            abort(task, "the share group " + state.name + " no longer reads the dead-letter queue");
            return;
        }
        Progress progress = progressOf(task);
        Step step = divide(task, selected, unfinished, progress);
        if (!step.taken.isEmpty()) {
            var withdrawal = new Withdrawal(state, context, unfinished, step.taken, selected.logStartOffset());
            Optional<String> refusal = withdrawal.refusal();
            if (refusal.isPresent()) {
                abort(task, refusal.get());
                return;
            }
            withdrawal.run(scans);
        }
        DeadLetterTask summary = task.getSummary();
        if (summary.getMessagesPerSecond() != 0) {
            long rate = Integer.toUnsignedLong(summary.getMessagesPerSecond());
            pausedUntilMillis.put(
                    summary.getId(), context.nowMillis() + Math.ceilDiv(SECOND_MILLIS * step.taken.size(), rate));
        }
        tasks.update(summary.getId(), changed -> {
            if (progress.skippedKeys.isEmpty()
                    || progress.nextOffset == task.getRemaining(0).getEndOffset()) {
                unstored.remove(summary.getId());
                changed.getRemainingBuilder(0).setOffset(progress.nextOffset);
                withoutEmptyRanges(changed).getSummaryBuilder().setSkipped(summary.getSkipped() + progress.skipped);
            }
            TaskTable.addFinished(changed, summary.getPurge() ? step.taken.size() : 0);
            step.failed.forEach(letter -> TaskTable.addFailure(changed, letter.failure(), letter.failureReason()));
        });
    }

    /** Divides the letters of a selection, and advances the progress past them. */
    private Step divide(
            StoredDeadLetterTask task,
            ShareResult.LettersSelected selected,
            UnfinishedOffsets unfinished,
            Progress progress) {
        Step step = new Step();
        progress.nextOffset =
                Math.min(selected.nextOffset(), task.getRemaining(0).getEndOffset());
        int lettersMax = stepLettersMax(task);
        for (SelectedLetter letter : selected.letters()) {
            long offset = letter.message().getOffset();
            if (offset >= progress.nextOffset || step.taken.size() == lettersMax) {
                progress.nextOffset = Math.min(progress.nextOffset, offset);
                break;
            }
            Stage stage = unfinished.stageOf(offset);
            long key = letter.message().getKeyHash();
            if (stage == Stage.LEASED || (stage == Stage.WAITING && progress.skippedKeys.contains(key))) {
                progress.skipped++;
                if (state.settings().keyOrdered() && key != 0) {
                    progress.skippedKeys.add(key);
                }
            } else if (stage == Stage.WAITING && letter.hasFailed()) {
                step.failed.add(letter);
            } else if (stage == Stage.WAITING) {
                step.taken.add(letter.message());
            }
        }
        return step;
    }
}
