package io.millrace.coordinator.share.redrive;

import io.millrace.coordinator.format.StoredDelivery.Status;
import io.millrace.coordinator.format.StoredMove;
import io.millrace.coordinator.runtime.CommonMessages;
import io.millrace.coordinator.share.protocol.ShareEffect;
import io.millrace.coordinator.share.protocol.ShareResult;
import io.millrace.coordinator.share.state.MessageRange;
import io.millrace.coordinator.share.state.ShareContext;
import io.millrace.coordinator.share.state.ShareGroupState;
import io.millrace.coordinator.transfer.model.WriteId;
import io.millrace.protocol.PartitionKey;
import io.millrace.protocol.v1.DeadLetterTask.Failure;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.stream.Collectors;

/**
 * The writes of the letters that leave a dead-letter queue, one at a time. As for dead letters, the messages and the
 * number of a write are committed before it starts. The next coordinator repeats exactly that write, and the partition
 * deduplicates it. A letter is finished only after its write, so it is neither lost nor written twice.
 */
public final class MovePlanner {
    private final ShareGroupState state;
    private final ShareContext context;
    private final TaskTable tasks;

    /** The effect in flight, or 0. A new coordinator has none, and therefore starts the unfinished write again. */
    private long effectId;

    MovePlanner(ShareGroupState state, ShareContext context) {
        this.state = state;
        this.context = context;
        this.tasks = new TaskTable(state);
    }

    boolean hasLettersOf(String taskId) {
        return state.index().moving.stream()
                .anyMatch(letter -> letter.delivery().getMove().getTaskId().equals(taskId));
    }

    void startWrite() {
        if (effectId != 0 || state.index().moving.isEmpty()) {
            return;
        }
        if (writing().isEmpty()) {
            commitIntent();
        }
        List<MessageRange> letters = writing();
        StoredMove move = letters.getFirst().delivery().getMove();
        effectId = context.nextEffectId();
        context.effects.add(new ShareEffect.MoveLetters(
                state.name,
                effectId,
                // The group's own dead letters are written meanwhile, and may have the same target.
                new WriteId(
                        state.header().getWriter() + "/moves",
                        letters.getFirst().delivery().getWriteNumber()),
                letters.stream().map(MessageRange::location).toList(),
                new PartitionKey(move.getTopicId(), move.getPartition()),
                tasks.find(move.getTaskId())
                        .map(task -> CommonMessages.decode(task.getUser()))
                        .orElseGet(state::consumer)));
    }

    private List<MessageRange> writing() {
        return state.index().moving.stream()
                .filter(letter -> letter.status() == Status.WRITING)
                .toList();
    }

    /** Forms a write from the oldest letter, and the next ones with the same move. */
    private void commitIntent() {
        StoredMove move = state.index().moving.first().delivery().getMove();
        List<MessageRange> batch = new ArrayList<>();
        long bytes = 0;
        for (MessageRange letter : state.index().moving) {
            if (letter.delivery().getMove().equals(move)) {
                bytes += letter.stored.getSizeBytes();
                if (bytes > WriteId.BATCH_BYTES_MAX && !batch.isEmpty()) {
                    break;
                }
                batch.add(letter);
            }
        }
        long number = state.header().getWriteNumber() + 1;
        state.write(state.header().toBuilder().setWriteNumber(number));
        state.transition(
                batch,
                letter ->
                        letter.delivery().toBuilder().setStatus(Status.WRITING).setWriteNumber(number));
    }

    void onMoved(ShareResult.LettersMoved result) {
        List<MessageRange> letters = endWrite(result.effectId());
        if (!letters.isEmpty()) {
            Map<Boolean, List<MessageRange>> byLoss = letters.stream()
                    .collect(Collectors.partitioningBy(letter -> result.lost().contains(letter.location())));
            List<MessageRange> moved = byLoss.getOrDefault(false, List.of());
            tasks.update(taskIdOf(letters), task -> TaskTable.addFinished(task, moved.size()));
            state.finish(byLoss.getOrDefault(true, List.of()), ShareEffect.Outcome.LOST);
            state.finish(moved, ShareEffect.Outcome.REDRIVEN);
        }
    }

    /** Returns the letters to the queue. The records of an earlier attempt were deleted with the topic. */
    void onDestinationDeleted(ShareResult.DestinationDeleted result) {
        returnToQueue(endWrite(result.effectId()), Failure.DESTINATION_MISSING, "the destination was deleted");
    }

    void onFailed(ShareResult.MoveFailed result) {
        var _ = endWrite(result.effectId());
    }

    /** Returns a letter of a write, unless it has left the write. */
    public Optional<MessageRange> find(ShareEffect.MoveLetters effect, int index) {
        return writing().stream()
                .filter(letter ->
                        letter.delivery().getWriteNumber() == effect.write().number()
                                && letter.location().equals(effect.letters().get(index)))
                .findFirst();
    }

    /** Returns a letter of a stalled write to the queue. An attempt may have succeeded, so it may be in both topics. */
    public void skip(ShareEffect.MoveLetters effect, int index) {
        returnToQueue(find(effect, index).stream().toList(), Failure.OTHER_FAILURE, "an operator has skipped a write");
    }

    private void returnToQueue(List<MessageRange> letters, Failure failure, String reason) {
        if (!letters.isEmpty()) {
            tasks.update(taskIdOf(letters), task -> TaskTable.addFailure(task, failure, reason));
            state.transition(letters, letter -> letter.next(Status.AVAILABLE));
        }
    }

    /** The result is empty for the effect of a deleted group, and if the dead-letter queue was deleted meanwhile. */
    private List<MessageRange> endWrite(long endedEffectId) {
        if (endedEffectId != effectId) {
            return List.of();
        }
        effectId = 0;
        return writing();
    }

    private static String taskIdOf(List<MessageRange> letters) {
        return letters.getFirst().delivery().getMove().getTaskId();
    }
}
