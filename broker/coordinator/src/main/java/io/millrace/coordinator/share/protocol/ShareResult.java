package io.millrace.coordinator.share.protocol;

import io.millrace.coordinator.format.StoredShareMessage;
import io.millrace.coordinator.runtime.Effect;
import java.util.List;
import java.util.Optional;
import java.util.Set;

/** The result of a {@link ShareEffect}. Its group may have been reset, deleted or recreated since the effect began. */
public sealed interface ShareResult extends Effect.Result {
    String group();

    /**
     * The result of a scan. The offsets refer to the scanned partition.
     *
     * @param messages in the order of the log, without sequences and delivery states
     * @param failures in the order of the log
     * @param hasMessageGroups whether an SQS client has sent one of the messages with a {@code MessageGroupId}
     */
    record Scanned(
            String group,
            long effectId,
            List<StoredShareMessage> messages,
            long nextOffset,
            long logStartOffset,
            List<ExpressionFailure> failures,
            boolean hasMessageGroups)
            implements ShareResult {
        public Scanned(
                String group, long effectId, List<StoredShareMessage> messages, long nextOffset, long logStartOffset) {
            this(group, effectId, messages, nextOffset, logStartOffset, List.of(), false);
        }
    }

    /** A record on which the expression of a setting has failed. */
    record ExpressionFailure(long offset, String setting, String error, boolean isMissingField) {}

    /**
     * The result of a scan that has read nothing, because it lacks a right or has used up its consumer's quota.
     *
     * @param blockedBy the first record, if the filter waits for a right on its schema
     */
    record Postponed(String group, long effectId, Optional<ExpressionFailure> blockedBy) implements ShareResult {
        public Postponed(String group, long effectId) {
            this(group, effectId, Optional.empty());
        }
    }

    /**
     * The result of a rescan that has read nothing, because its first offset is in an object store that is down.
     *
     * @param localStartOffset the first offset that can be read without the store
     */
    record StoreUnavailable(String group, long effectId, long localStartOffset) implements ShareResult {}

    /**
     * The result of writing dead letters.
     *
     * @param lost the messages whose records no longer exist
     */
    record DeadLettersWritten(String group, long effectId, Set<MessageLocation> lost) implements ShareResult {}

    /** What has made a write of dead letters fail: the dead-letter topic, the source partition or a record. */
    enum FailureScope {
        TARGET,
        SOURCE,
        RECORD
    }

    /** The result of an attempt at writing dead letters that must be repeated. */
    record DeadLettersFailed(String group, long effectId, FailureScope scope) implements ShareResult {}

    /** The result of a step of a redrive or a purge of a dead-letter queue. */
    sealed interface OfRedrive extends ShareResult {}

    /** @param letters in the order of the log */
    record LettersSelected(
            String group, long effectId, List<SelectedLetter> letters, long nextOffset, long logStartOffset)
            implements OfRedrive {}

    /** The result of a selection whose topic is deleted, or whose user may no longer read it. */
    record SelectionRefused(String group, long effectId, String reason) implements OfRedrive {}

    /** @param lost the letters whose records no longer exist */
    record LettersMoved(String group, long effectId, Set<MessageLocation> lost) implements OfRedrive {}

    /** The result of an attempt at a move that must be repeated. */
    record MoveFailed(String group, long effectId) implements OfRedrive {}

    record DestinationDeleted(String group, long effectId) implements OfRedrive {}
}
