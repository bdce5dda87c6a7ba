package io.millrace.requests.metadata;

import io.millrace.errors.ApiError;
import io.millrace.errors.ApiException;
import io.millrace.errors.GroupError;
import io.millrace.errors.PartitionError;
import io.millrace.node.capacity.Owner;
import io.millrace.node.routing.PartitionGateway;
import io.millrace.node.routing.PartitionRequest;
import io.millrace.node.routing.PartitionTarget;
import io.millrace.partition.replica.api.PartitionReply;
import io.millrace.partition.replica.api.ReadMode;
import io.millrace.protocol.PartitionKey;
import java.util.Map;
import java.util.Optional;
import java.util.OptionalInt;
import java.util.OptionalLong;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.CompletionStage;
import java.util.concurrent.ConcurrentHashMap;
import org.jspecify.annotations.Nullable;

/**
 * A cache of the partitions' high watermarks. A high watermark only increases, so a cached one validates all offsets up
 * to it. Thread-safe.
 */
public final class HighWatermarkCache {
    private static final int ENTRIES_MAX = 10_000;

    private final PartitionGateway gateway;
    private final Map<PartitionKey, Long> cached = new ConcurrentHashMap<>();

    public HighWatermarkCache(PartitionGateway gateway) {
        this.gateway = gateway;
    }

    /**
     * Checks that an offset may be committed. The check fails if the offset is beyond the high watermark, or if it is
     * beyond the cached one and the leader does not respond. A commit beyond the end would make the group skip records,
     * whereas a delayed commit at worst causes reprocessing.
     *
     * @param timeoutMillis the timeout for querying the partition's leader
     * @return the error, or empty if the offset is valid
     */
    public CompletionStage<Optional<ApiError>> validateCommit(
            long offset, PartitionTarget partition, Owner owner, long timeoutMillis) {
        if (get(partition.key()) >= offset) {
            return CompletableFuture.completedFuture(Optional.empty());
        }
        PartitionRequest lookup = new PartitionRequest.Offsets(OptionalLong.empty(), ReadMode.LEADER);
        return gateway.as(owner)
                .send(partition, lookup, gateway.nowMillis() + timeoutMillis)
                .response()
                .handle((reply, thrown) -> {
                    if (!(reply instanceof PartitionReply.Offsets offsets)) {
                        return Optional.of(lookupError(partition, thrown));
                    }
                    long end = offsets.highWatermark();
                    update(partition.key(), end);
                    return offset <= end
                            ? Optional.empty()
                            : Optional.of(new GroupError.OffsetBeyondLogEnd(
                                    partition.topic(), partition.partition(), offset, end));
                });
    }

    private static ApiError lookupError(PartitionTarget partition, @Nullable Throwable thrown) {
        return thrown != null && ApiException.unwrap(thrown) instanceof ApiException cached
                ? cached.error()
                : new PartitionError.NoLeader(
                        partition.topic(), partition.partition(), OptionalInt.empty(), Optional.empty());
    }

    /** Returns the cached high watermark, or -1 if there is none. */
    public long get(PartitionKey partition) {
        return cached.getOrDefault(partition, -1L);
    }

    public void update(PartitionKey partition, long end) {
        if (cached.size() >= ENTRIES_MAX) {
            cached.clear(); // costs only one more query per partition
        }
        if (get(partition) < end) {
            cached.merge(partition, end, Math::max);
        }
    }
}
