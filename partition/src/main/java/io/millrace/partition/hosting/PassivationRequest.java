package io.millrace.partition.hosting;

import io.millrace.partition.routing.ReplicaMessage;
import io.millrace.raft.model.LogPosition;

/**
 * The request to passivate, provided that the replica passes the check and its log ends at {@code position}. The sender
 * must hold back all requests until its {@link ReplicaSupervisor} has the response.
 */
public record PassivationRequest(PassivationCheck check, LogPosition position) implements ReplicaMessage {}
