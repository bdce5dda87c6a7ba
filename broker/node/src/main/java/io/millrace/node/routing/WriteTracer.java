package io.millrace.node.routing;

import io.millrace.partition.replica.api.PartitionReply;
import org.jspecify.annotations.Nullable;

/** The hook that traces the writes of a {@link PartitionGateway}. It must be thread-safe, and must not throw. */
public interface WriteTracer {
    WriteTracer NONE = (target, write) -> null;

    /** Returns the trace of a write that is about to be sent, or null if it is not traced. */
    @Nullable Trace start(PartitionTarget target, PartitionRequest.Produce write);

    /** A traced write in flight. */
    interface Trace {
        /** Records the outcome. Exactly one argument is null. */
        void end(@Nullable PartitionReply reply, @Nullable Throwable failure);
    }
}
