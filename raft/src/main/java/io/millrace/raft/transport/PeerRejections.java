package io.millrace.raft.transport;

import io.millrace.common.net.ClientText;
import io.millrace.common.net.RateLimitedLog;
import java.util.concurrent.atomic.LongAdder;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/** The counters and rate-limited logs of input that other brokers, or impostors, should not have sent. Thread-safe. */
public final class PeerRejections {
    private static final Logger LOG = LoggerFactory.getLogger(PeerRejections.class);
    private static final int PROBLEM_CHARS_MAX = 512;

    private final LongAdder connections = new LongAdder();
    private final LongAdder messages = new LongAdder();
    private final RateLimitedLog connectionLog = new RateLimitedLog(LOG);
    private final RateLimitedLog limitLog = new RateLimitedLog(LOG);
    private final RateLimitedLog unknownPeerLog = new RateLimitedLog(LOG);
    private final RateLimitedLog receiverLog = new RateLimitedLog(LOG);
    private final RateLimitedLog messageLog = new RateLimitedLog(LOG);

    /** Returns the number of connections closed because of their handshake, their framing or a limit. */
    public long connections() {
        return connections.sum();
    }

    /** Returns the number of invalid messages. */
    public long messages() {
        return messages.sum();
    }

    /** Records an invalid message. */
    public void onInvalidMessage(String peer, String problem) {
        messages.increment();
        messageLog.warn(
                "Rejected a Raft message from {}: {}",
                ClientText.escape(peer),
                ClientText.escape(problem, PROBLEM_CHARS_MAX));
    }

    void onInvalidConnection(Object remote, String problem) {
        connections.increment();
        connectionLog.warn(
                "Closed a replication connection from {}: {}", remote, ClientText.escape(problem, PROBLEM_CHARS_MAX));
    }

    void onUntrustedReceiver(int peer, String problem) {
        connections.increment();
        receiverLog.warn(
                "Closed the replication connection to broker {}: {}",
                peer,
                ClientText.escape(problem, PROBLEM_CHARS_MAX));
    }

    /** Not a warning, because brokers learn the cluster id at different times. */
    void onUnknownPeer(Object remote, Handshake handshake) {
        connections.increment();
        unknownPeerLog.info(
                "Closed a replication connection from {}: its handshake does not match this broker or its cluster, "
                        + "or its broker id is in use. This is normal while a broker starts: {}",
                remote,
                ClientText.escape(handshake.toString(), PROBLEM_CHARS_MAX));
    }

    void onConnectionLimit(Object remote, int limit) {
        connections.increment();
        limitLog.warn(
                "millrace.cluster.replication-port has {} connections without a handshake, which is the limit. "
                        + "Closing the oldest ones, such as from {}. Only brokers should be able to reach this port",
                limit,
                remote);
    }
}
