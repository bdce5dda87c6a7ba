package io.millrace.copy.standby;

import io.millrace.copy.checkpoint.Checkpoints;
import io.millrace.copy.checkpoint.Checkpoints.Partition;
import io.millrace.protocol.v1.Checkpoint;
import java.util.HashMap;
import java.util.Map;
import java.util.function.ToLongFunction;

/**
 * The partitions whose copies have stopped. A partition is stuck if its copy is behind and has not advanced during
 * {@value #CHECKPOINTS} checkpoints in a row. The cause does not matter. Pure, and not thread-safe.
 *
 * <p>It counts checkpoints instead of time, because all copies stop when the primary fails. No checkpoint is taken
 * then, so no partition becomes stuck, and no position passes output that is missing.
 */
final class StuckPartitions {
    static final int CHECKPOINTS = 10;

    private record Stall(long position, int checkpoints) {}

    private Map<String, Stall> stalls = Map.of();

    void onCheckpoint(Checkpoint checkpoint, ToLongFunction<Partition> copiedEnd) {
        Map<String, Stall> next = new HashMap<>();
        for (Partition partition : Checkpoints.partitionsOf(checkpoint.getTopicsList())) {
            long position = copiedEnd.applyAsLong(partition);
            if (position < partition.log().getEnd()) {
                Stall stall = stalls.get(PartialCheckpoint.nameOf(partition));
                next.put(
                        PartialCheckpoint.nameOf(partition),
                        stall == null || position > stall.position()
                                ? new Stall(position, 0)
                                : new Stall(stall.position(), Math.min(CHECKPOINTS, stall.checkpoints() + 1)));
            }
        }
        stalls = next;
    }

    boolean isStuck(Partition partition, long copiedEnd) {
        Stall stall = stalls.get(PartialCheckpoint.nameOf(partition));
        return stall != null && stall.checkpoints() == CHECKPOINTS && copiedEnd <= stall.position();
    }
}
