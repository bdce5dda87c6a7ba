package io.millrace.partition.replica.compaction;

import io.millrace.partition.routing.ReplicaMessage;

/**
 * The periodic event that makes each replica of a broker queue a cleaning round if one is due.
 *
 * @param nowMillis the cluster's time, or 0 if it is unknown
 */
public record CompactionCheck(CompactionScheduler scheduler, long nowMillis) implements ReplicaMessage {}
