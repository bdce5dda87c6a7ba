package io.millrace.partition.replica.api;

import io.millrace.raft.log.LogSlice;

/**
 * The memory check for the records that a fetch has loaded from a disk or from the object store. The size of a first
 * batch is unknown until then. The check runs on the loading thread, so that records without memory are dropped before
 * they can pile up in mailboxes. It is not sent to other brokers.
 */
@FunctionalInterface
public interface LoadGate {
    LoadGate OPEN = batches -> true;

    /**
     * Returns false if the reply must have no records. It may be called repeatedly, on any thread, and must not block.
     */
    boolean admits(LogSlice batches);
}
