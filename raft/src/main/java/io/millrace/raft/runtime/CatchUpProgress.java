package io.millrace.raft.runtime;

import io.millrace.raft.message.Message;
import io.millrace.raft.model.NodeId;
import java.util.HashMap;
import java.util.Map;
import java.util.Objects;

/**
 * The test of whether a follower's response shows that it is catching up. A follower that is stuck, for example on a full
 * disk, also responds, but always with the same positions. Pure, and not thread-safe.
 */
final class CatchUpProgress {
    private final Map<NodeId, Long> acceptedIndexes = new HashMap<>();
    private final Map<NodeId, Long> snapshotBytes = new HashMap<>();

    boolean isShownBy(Message response, long commitIndex) {
        if (response instanceof Message.SnapshotReceived received) {
            return !Objects.equals(snapshotBytes.put(received.from(), received.bytes()), received.bytes());
        } else if (response instanceof Message.AppendAccepted accepted && accepted.matchIndex() < commitIndex) {
            long before = acceptedIndexes.getOrDefault(accepted.from(), 0L);
            return acceptedIndexes.merge(accepted.from(), accepted.matchIndex(), Math::max) > before;
        }
        return false;
    }
}
