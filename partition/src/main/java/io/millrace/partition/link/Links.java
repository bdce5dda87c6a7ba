package io.millrace.partition.link;

import java.nio.ByteBuffer;
import java.util.List;
import java.util.function.Supplier;

/** The part of {@link PeerLinks} that Raft group members use. Thread-safe. */
public interface Links {
    /** A transport without any connections. */
    Links NONE = new Links() {
        @Override
        public void join(GroupKey group, FrameReceiver member) {}

        @Override
        public void leave(GroupKey group, FrameReceiver member) {}

        @Override
        public boolean send(String peer, GroupKey group, Supplier<List<ByteBuffer>> message) {
            return false;
        }
    };

    /** Routes a group's frames to its local member, replacing any earlier registration. */
    void join(GroupKey group, FrameReceiver member);

    void leave(GroupKey group, FrameReceiver member);

    /**
     * Sends a message without blocking. Delivery is not guaranteed. Frames from one sender arrive in order as long as
     * the connection stays open.
     *
     * @param peer the Akka address of the other broker
     * @param message called only if there is a connection. The buffers are read later and must not be modified.
     * @return false if there is no connection
     */
    boolean send(String peer, GroupKey group, Supplier<List<ByteBuffer>> message);
}
