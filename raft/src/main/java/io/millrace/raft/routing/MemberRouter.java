package io.millrace.raft.routing;

import io.millrace.raft.message.Message;
import java.util.OptionalLong;

/** A router of Raft messages to members on any broker. Implementations are thread-safe and do not block. */
public interface MemberRouter {
    /**
     * Sends a message. It is dropped, never queued, if the member's broker is not alive.
     *
     * @param address the key of the group, in the sender's generation
     */
    void sendRaftMessage(MemberId to, GroupKey address, Message message);

    /** Returns whether the broker is alive, according to the peer connections. */
    boolean isReachable(int brokerId);

    /** Returns a number that changes when another broker restarts, or empty if that broker is not reachable. */
    default OptionalLong bootId(int brokerId) {
        return isReachable(brokerId) ? OptionalLong.of(0) : OptionalLong.empty();
    }

    /** Returns whether a broker, which may be this one, is shutting down. */
    default boolean isStopping(int brokerId) {
        return false;
    }

    /** Returns whether a broker is reachable and is not shutting down, so that it may become a leader. */
    default boolean isRunning(int brokerId) {
        return isReachable(brokerId) && !isStopping(brokerId);
    }
}
