package io.millrace.partition.raft.transport;

import io.millrace.partition.raft.routing.GroupKey;
import java.nio.ByteBuffer;
import java.util.List;
import java.util.function.Supplier;

/** The part of {@link PeerConnections} that Raft group members use. Thread-safe. */
public interface PeerTransport {
    /** A transport without any connections. */
    PeerTransport NONE = new PeerTransport() {
        private final PeerRejections rejections = new PeerRejections();

        @Override
        public PeerRejections rejections() {
            return rejections;
        }

        @Override
        public void register(GroupKey group, FrameReceiver member) {}

        @Override
        public void unregister(GroupKey group, FrameReceiver member) {}

        @Override
        public boolean send(String peer, GroupKey group, Supplier<List<ByteBuffer>> message) {
            return false;
        }
    };

    /** Returns the record of invalid input, which also covers Raft messages that arrive through Artery. */
    PeerRejections rejections();

    /** Routes a group's frames to its local member, replacing any earlier registration. */
    void register(GroupKey group, FrameReceiver member);

    void unregister(GroupKey group, FrameReceiver member);

    /**
     * Sends a message without blocking. Delivery is not guaranteed. Frames from one sender arrive in order as long as
     * the connection stays open.
     *
     * @param peer the Akka address of the other broker
     * @param message called only if there is a connection. The heap buffers are read later and must not be modified.
     * @return false if there is no connection
     */
    boolean send(String peer, GroupKey group, Supplier<List<ByteBuffer>> message);
}
