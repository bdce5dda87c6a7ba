package io.millrace.client.producer;

import io.millrace.client.common.MillraceException;
import org.jspecify.annotations.Nullable;

/**
 * Hears what became of a record; called on one of the client's threads, where it should not block, or, if the record is not taken at all, by {@code send}
 * itself.
 */
@FunctionalInterface
public interface SendCallback {
    /** Called once; exactly one of the two is null. What it throws is for the thread's handler of uncaught exceptions. */
    void completed(@Nullable RecordPosition position, @Nullable MillraceException failure);
}
