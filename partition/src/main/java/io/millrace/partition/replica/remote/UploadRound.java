package io.millrace.partition.replica.remote;

import io.millrace.partition.producer.Generation;
import io.millrace.partition.producer.ManifestPointer;
import io.millrace.partition.replica.api.FutureTimestamps;
import io.millrace.protocol.record.DiscardedRange;
import io.millrace.raft.log.Retention;
import java.util.List;
import org.jspecify.annotations.Nullable;

/**
 * One attempt to change a remote log: retention, and then an upload.
 *
 * @param base the committed pointer, or null for the round that creates or restores the remote log
 * @param uploadEndOffset the batches below this stable offset may be uploaded; 0 to upload nothing
 * @param objectBytes the size at which a data object is complete
 * @param localOnlyBytes a lower bound on the size of the log after the end of {@code base}
 * @param nowMillis the cluster's time for retention, or 0 if it is unknown
 * @param sweep whether to look for orphaned objects after the commit
 * @param discarded the records that a restore from the store must not return
 */
public record UploadRound(
        Generation generation,
        @Nullable ManifestPointer base,
        long logStartOffset,
        long uploadEndOffset,
        int objectBytes,
        Retention retention,
        FutureTimestamps future,
        long localOnlyBytes,
        long nowMillis,
        boolean sweep,
        List<DiscardedRange> discarded) {}
