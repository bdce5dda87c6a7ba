package io.millrace.broker.grpc;

import io.millrace.broker.Failure;
import io.millrace.broker.FailureException;
import io.millrace.broker.routing.PartitionGateway;
import io.millrace.broker.routing.PartitionKey;
import io.millrace.broker.routing.PartitionTarget;
import io.millrace.broker.routing.Request;
import io.millrace.partition.replica.PartitionReply;
import io.millrace.partition.replica.ReadMode;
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
final class LogEnds {
    private static final int KNOWN_MAX = 10_000;

    private final PartitionGateway gateway;
    private final Map<PartitionKey, Long> known = new ConcurrentHashMap<>();

    LogEnds(PartitionGateway gateway) {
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
    CompletionStage<Optional<Failure>> problemWith(long offset, PartitionTarget partition, long timeoutMillis) {
        if (known(partition.key()) >= offset) {
            return CompletableFuture.completedFuture(Optional.empty());
        }
        return gateway.send(
                        partition,
                        new Request.Offsets(OptionalLong.empty(), ReadMode.LEADER),
                        gateway.nowMillis() + timeoutMillis)
                .answer()
                .handle((reply, thrown) -> {
                    if (!(reply instanceof PartitionReply.Offsets offsets)) {
                        return Optional.of(whyNot(partition, thrown));
                    }
                    long end = offsets.highWatermark();
                    note(partition.key(), end);
                    return offset <= end
                            ? Optional.empty()
                            : Optional.of(new Failure.OffsetBeyondLogEnd(
                                    partition.topic(), partition.partition(), offset, end));
                });
    }

    private static Failure whyNot(PartitionTarget partition, @Nullable Throwable thrown) {
        return thrown != null && FailureException.unwrap(thrown) instanceof FailureException known
                ? known.failure()
                : new Failure.NoLeader(partition.topic(), partition.partition(), OptionalInt.empty(), Optional.empty());
    }

    /** Returns the cached high watermark, or -1 if there is none. */
    long known(PartitionKey partition) {
        return known.getOrDefault(partition, -1L);
    }

    void note(PartitionKey partition, long end) {
        if (known.size() >= KNOWN_MAX) {
            known.clear(); // costs only one more query per partition
        }
        if (known(partition) < end) {
            known.merge(partition, end, Math::max);
        }
    }
}
