package io.millrace.partition.replica.produce;

import io.millrace.partition.metrics.PublishedOffsets;
import io.millrace.partition.producer.Seal;
import io.millrace.partition.replica.api.PartitionCommand.SealPartition;
import io.millrace.partition.replica.api.PartitionReply;
import io.millrace.protocol.record.DiscardedRange;
import io.millrace.protocol.standby.ClusterRole;
import java.util.ArrayDeque;
import java.util.ArrayList;
import java.util.List;
import java.util.Optional;
import java.util.function.Supplier;

/**
 * A leader's check of writes against the cluster's role, and its seals in flight
 * (docs/dev/recovery.md#standby-clusters).
 *
 * <p>The role alone is not enough, because the next leader may have older metadata. That leader has the committed seal,
 * and refuses records until its metadata has caught up with it. Confined to the replica's actor.
 */
final class WriteFence {
    private static final int PENDING_MAX = 16;

    private record Pending(Seal seal, SealPartition request) {}

    private final Supplier<ClusterRole> role;
    private final Supplier<Seal> committed;
    private final ArrayDeque<Pending> pending = new ArrayDeque<>(1);

    WriteFence(Supplier<ClusterRole> role, Supplier<Seal> committed) {
        this.role = role;
        this.committed = committed;
    }

    boolean admits(long writerVersion) {
        return latest().admits(role.get(), writerVersion);
    }

    /** Returns the seal to propose, or empty if the request is outdated or too many are in flight. */
    Optional<Seal> propose(SealPartition request, long logStartOffset) {
        if (request.roleVersion() < Math.max(latest().roleVersion(), role.get().version())
                || pending.size() >= PENDING_MAX) {
            return Optional.empty();
        }
        List<DiscardedRange> discarded = new ArrayList<>(request.discarded());
        discarded.add(new DiscardedRange(request.discardFrom(), request.skipTo()));
        long checkpointOffset = request.checkpointOffset().orElse(Seal.NO_CHECKPOINT);
        pending.add(new Pending(
                latest().next(request.roleVersion(), checkpointOffset, discarded, logStartOffset), request));
        return Optional.of(latest());
    }

    private Seal latest() {
        return pending.isEmpty() ? committed.get() : pending.getLast().seal();
    }

    /** Responds to the requests whose seals are committed. */
    void onCommitted(PublishedOffsets.Offsets at) {
        while (!pending.isEmpty()
                && pending.getFirst().seal().sequence() <= committed.get().sequence()) {
            SealPartition request = pending.removeFirst().request();
            request.replyTo()
                    .tell(new PartitionReply.Offsets(
                            request.requestId(),
                            at.logStartOffset(),
                            at.highWatermark(),
                            at.lastStableOffset(),
                            Optional.empty()));
        }
    }

    void abandon() {
        pending.forEach(it -> it.request()
                .replyTo()
                .tell(new PartitionReply.OutcomeUnknown(it.request().requestId())));
        pending.clear();
    }
}
