package io.millrace.raft.sim;

import io.millrace.raft.log.storage.Disk;
import java.util.OptionalInt;

/**
 * The broker's side of one run of a {@link SupervisedMember}. The methods are called while the member handles a
 * command, so they must not close it.
 */
public interface MemberSupervisor {
    /** Returns the disk that the member asks for its free space. */
    Disk disk();

    /** Queries the broker's failure detector. The supervisor also sends its changes to the member. */
    boolean isReachable(int broker);

    /** Reports a new role, term or leader. No earlier write will be acknowledged. */
    void onRoleChanged(long term, OptionalInt leader);

    /** Reports that the member leads, and has committed an entry of its term. */
    void onServing();

    void onAppended();

    void onAcknowledged(long value);
}
