package io.millrace.partition.replica.remote;

import io.millrace.partition.routing.ReplicaMessage;
import java.time.Duration;

/**
 * The periodic event on which tiered replicas upload and delete. Other replicas do not subscribe to it.
 *
 * @param nowMillis the cluster's time for retention, or 0 if it is unknown
 * @param isStoreShared whether most brokers are known to use this broker's store. If not, a leader starts no round, and
 *     a replica keeps its segments unless the disk is nearly full.
 */
public record TieringCheck(long nowMillis, boolean isStoreShared) implements ReplicaMessage {
    public static final Duration INTERVAL = Duration.ofSeconds(1);
}
