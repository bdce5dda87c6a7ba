package io.millrace.partition.hosting;

import io.millrace.partition.replica.compaction.CompactionCheck;
import io.millrace.partition.routing.ReplicaMessage;
import java.util.Set;

/**
 * The question whether a replica could passivate now. The replica first starts any cleanup that is due. It responds with
 * {@link ReplicaSupervisor#onIdle}, or not at all.
 *
 * @param urgent whether to ignore cleanup that is due. The replica would then have to wake for it later.
 * @param brokersAllowedToLag the brokers whose replicas need not have the leader's whole log
 */
public record PassivationCheck(CompactionCheck cleanup, boolean urgent, Set<Integer> brokersAllowedToLag)
        implements ReplicaMessage {}
