package io.millrace.requests.group;

import io.millrace.coordinator.format.GroupCommand;
import io.millrace.node.security.quota.Quotas;
import io.millrace.requests.request.RequestContext;
import java.util.concurrent.CompletionStage;
import java.util.concurrent.TimeUnit;
import java.util.function.LongFunction;
import java.util.function.LongSupplier;

/**
 * The part of an offset commit that counts against the produce quota. Thread-safe.
 *
 * <p>Kafka does not count commits, so a consumer with a small quota expects them to be fast, however many it sends. Only
 * the bytes that no ordinary consumer needs count, because a client could store its data there.
 */
public final class CommitQuota {
    /** The metadata of one offset that does not count. Kafka Streams writes about 20 bytes. */
    private static final int FREE_METADATA_BYTES = 64;

    /** The log stores the group id with each offset. */
    private static final int FREE_GROUP_ID_BYTES = 255;

    private final Quotas quotas;

    public CommitQuota(Quotas quotas) {
        this.quotas = quotas;
    }

    /**
     * Sends a commit when the quotas allow it. It waits for at most half of the timeout, and then fails with
     * {@code QUOTA_EXCEEDED}.
     *
     * @param send receives the rest of the timeout, in milliseconds
     */
    <T> CompletionStage<T> whenAllowed(
            GroupCommand.Commit commit,
            long timeoutMillis,
            RequestContext caller,
            LongFunction<CompletionStage<T>> send) {
        if (quotas.isEmpty()) {
            return send.apply(timeoutMillis);
        }
        long dataBytes = (long) commit.getOffsetsCount()
                * Math.max(0, commit.getGroupBytes().size() - FREE_GROUP_ID_BYTES);
        for (GroupCommand.PartitionOffset offset : commit.getOffsetsList()) {
            dataBytes += Math.max(0, offset.getStored().getMetadataBytes().size() - FREE_METADATA_BYTES);
        }

        long startNanos = System.nanoTime();
        LongSupplier waitedMillis = () -> TimeUnit.NANOSECONDS.toMillis(System.nanoTime() - startNanos);
        return quotas.produce()
                .await(caller.principal(), caller.clientId(), dataBytes, timeoutMillis / 2)
                .thenCompose(
                        charged -> send.apply(Math.max(timeoutMillis / 2, timeoutMillis - waitedMillis.getAsLong())));
    }
}
