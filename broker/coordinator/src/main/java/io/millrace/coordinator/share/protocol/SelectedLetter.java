package io.millrace.coordinator.share.protocol;

import io.millrace.coordinator.format.StoredShareMessage;
import io.millrace.protocol.v1.DeadLetterTask.Failure;

/**
 * A record of a dead-letter queue that a redrive or a purge has selected. Only the queue's group knows whether it is
 * still unfinished, so a failure does not count before the group has seen it.
 *
 * @param message without a sequence. Its delivery has the move, unless the letter is purged or has a failure.
 */
public record SelectedLetter(StoredShareMessage message, Failure failure, String failureReason) {
    public static SelectedLetter of(StoredShareMessage.Builder message) {
        return new SelectedLetter(message.build(), Failure.NO_FAILURE, "");
    }

    public static SelectedLetter failed(StoredShareMessage.Builder message, Failure failure, String reason) {
        return new SelectedLetter(message.build(), failure, reason);
    }

    public boolean hasFailed() {
        return failure != Failure.NO_FAILURE;
    }
}
