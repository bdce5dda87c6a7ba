package io.millrace.copy.standby;

import io.millrace.protocol.v1.Checkpoint;
import java.util.List;
import java.util.Map;
import java.util.function.Supplier;

/** The state of a standby's coordinators, and its copier store. Both the copier and a failover use this port. */
interface StandbyState {
    /** Returns the standby's topics and items, without the offsets of its logs. */
    Checkpoint readState();

    /** Returns the entries of the copier store. */
    Map<String, String> entries();

    /**
     * Writes entries to the copier store, in their order. An empty value deletes its entry. If another process has
     * written first, {@code changes} is called again.
     */
    void updateStore(Supplier<Map<String, String>> changes);

    /**
     * Gives the groups and routes the positions of a checkpoint, and returns the problems.
     *
     * @param standbyState the result of {@link #readState}
     */
    List<String> applyPositions(Checkpoint checkpoint, Checkpoint standbyState);
}
