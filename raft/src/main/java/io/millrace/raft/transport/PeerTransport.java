package io.millrace.raft.transport;

import io.millrace.raft.routing.GroupKey;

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
    };

    /** Returns the record of invalid input. */
    PeerRejections rejections();

    /** Routes a group's frames to its local member, replacing any earlier registration. */
    void register(GroupKey group, FrameReceiver member);

    void unregister(GroupKey group, FrameReceiver member);

    /** Returns the window for the entries and snapshots that are sent to a broker. By default, it has no limit. */
    default SendWindow sendWindow(int brokerId) {
        return new SendWindow();
    }
}
