package io.millrace.partition.hosting;

import io.millrace.partition.replica.compaction.CompactionCheck;
import io.millrace.partition.routing.ReplicaMessage;
import io.millrace.raft.model.LogPosition;
import java.util.Optional;

/**
 * The question whether a replica is idle. The response goes to its {@link ReplicaOwner}.
 *
 * @param idleMillis how long its records must have been neither read nor, on a leader, written
 * @param stopAt if present, an idle replica whose log ends there passivates. The sender must hold back all requests
 *     until it has the response.
 */
public record PassivationCheck(CompactionCheck cleanup, long idleMillis, Optional<LogPosition> stopAt)
        implements ReplicaMessage {}
