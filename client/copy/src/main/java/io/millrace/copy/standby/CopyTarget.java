package io.millrace.copy.standby;

import io.millrace.copy.checkpoint.Checkpoints.Partition;
import io.millrace.protocol.v1.Checkpoint;
import io.millrace.protocol.v1.Checkpoint.Log;
import io.millrace.protocol.v1.Checkpoint.Topic;
import io.millrace.protocol.v1.StateItem;
import java.util.List;
import java.util.Map;
import java.util.function.ToLongFunction;

/** The port through which a {@link StandbySession} uses the standby. Records are copied in the background. */
interface CopyTarget extends StandbyState {
    /**
     * Creates and configures the topics of a checkpoint, and returns those whose records can be copied.
     *
     * @param standbyState the result of {@link #readState}
     */
    List<Topic> prepareTopics(Checkpoint checkpoint, Checkpoint standbyState, List<String> problems);

    /** Returns, for the name of each copied topic, the id of the primary's topic of which it is a copy. */
    Map<String, String> sourceIds();

    void deleteTopic(String name);

    /** Copies the records of exactly these topics from now on. */
    void copyRecords(List<Topic> topics);

    /** Returns the end of a partition's copy, or -1 if that is unknown or the copy may differ from the source. */
    long positionOf(Partition partition);

    /**
     * Waits until the copy of each partition has reached the offset that {@code offset} selects from its log in
     * {@code topics}. Throws if a copy cannot reach it.
     */
    void awaitCopied(List<Topic> topics, ToLongFunction<Log> offset);

    /** Returns why partitions are not being copied. */
    List<String> failures();

    /**
     * Returns the <em>doubts</em>: one message for each topic whose copy may differ from the primary's topic, for
     * example because it has missed a tombstone. A doubt stays until that copy is deleted.
     */
    List<String> doubts();

    /**
     * Notes which compacted copies have reached the ends of these logs, so that a missed tombstone can be reported later.
     *
     * @param ageMillis how long ago the logs were read
     */
    void updateSyncedTimes(List<Topic> topics, long ageMillis);

    /** Adds a doubt for each copy that has records in a new offset gap of its source. */
    void compareNewGaps(List<Topic> topics, Checkpoint standbyState);

    /** Stores the offset gaps of a checkpoint in the metadata of the standby's topics. */
    void copyGaps(Checkpoint checkpoint, Checkpoint standbyState);

    /** Removes scheduled messages, and returns the problems. */
    List<String> removeScheduled(List<StateItem> messages);

    /** Deletes the copied records that are below the starts of these logs. */
    void trim(List<Topic> topics);

    /** Lets compaction advance to a checkpoint that is stored. */
    void allowCompaction(Checkpoint stored);

    /** Stops copying records. */
    void close();
}
