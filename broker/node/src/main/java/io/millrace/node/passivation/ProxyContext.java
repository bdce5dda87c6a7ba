package io.millrace.node.passivation;

import akka.actor.Cancellable;
import io.millrace.partition.hosting.PassivationCheck;
import io.millrace.partition.metrics.LedPartitions;
import io.millrace.partition.replica.api.LeaderObserved;
import io.millrace.partition.routing.ReplicaId;
import io.millrace.partition.routing.ReplicaMessage;
import io.millrace.raft.model.LogPosition;
import io.millrace.raft.passivation.Passivation.WakeReason;
import java.util.List;
import java.util.Optional;
import java.util.concurrent.atomic.AtomicLong;
import org.jspecify.annotations.Nullable;

/** What a {@link ReplicaProxy} needs from its broker. All methods are thread-safe, do not block, and call no proxy. */
interface ProxyContext {
    /** Returns the time on a monotonic clock. */
    long nowMillis();

    boolean isBrokerStopping();

    Cancellable schedule(long delayMillis, Runnable task);

    /** Returns the size of the messages that wait at all proxies. */
    AtomicLong heldBytes();

    LedPartitions ledPartitions();

    void observe(LeaderObserved observed);

    @Nullable Integer leaderOf(ReplicaId replica);

    /** Returns the brokers of the partition, or none if its topic has been deleted. */
    List<Integer> brokersOf(ReplicaId replica);

    /** Returns whether the metadata allows the replica to be passive. */
    boolean isEligible(ReplicaId replica);

    /** Returns whether there is memory for the replica to run. */
    boolean mayOpen(ReplicaId replica, boolean forPeer);

    /** Sends a message through the shard, which starts the replica. Returns false if the shard does not run yet. */
    boolean start(ReplicaId replica, ReplicaMessage message);

    PassivationCheck newCheck(Optional<LogPosition> stopAt);

    /** Sends the proxy's state to the other members, which respond with theirs. */
    void report(ReplicaProxy proxy);

    /** Returns the number of the latest round of reports that has begun. */
    long round();

    /** Calls {@link ReplicaProxy#wake} later, when it is the proxy's turn. */
    void requestWake(ReplicaProxy proxy, WakeReason reason);

    /** Reports that a wake-up has ended, with or without a leader. */
    void onWoken(ReplicaProxy proxy);

    void onRunning(ReplicaProxy proxy, boolean isRunning);
}
