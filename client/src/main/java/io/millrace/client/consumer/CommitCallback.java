package io.millrace.client.consumer;

import io.millrace.client.common.MillraceException;
import io.millrace.protocol.TopicPartition;
import java.util.Map;
import org.jspecify.annotations.Nullable;

/** A callback for the result of an asynchronous offset commit. It runs on one of the client's threads. */
@FunctionalInterface
public interface CommitCallback {
    /**
     * Called once, when the commit has succeeded or failed.
     *
     * @param offsets the offsets that were to be committed
     * @param exception the error, or null if all offsets were committed
     */
    void onComplete(Map<TopicPartition, OffsetAndMetadata> offsets, @Nullable MillraceException exception);
}
