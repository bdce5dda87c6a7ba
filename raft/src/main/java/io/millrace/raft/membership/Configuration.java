package io.millrace.raft.membership;

import io.millrace.raft.model.LogPosition;

/**
 * A membership and the position of the entry that defines it (§4.1). It takes effect when that entry is appended, even
 * before it is committed, and stays in effect until the next configuration is appended or the entry is truncated.
 *
 * @param position the position of the entry, or {@link LogPosition#ZERO} for the bootstrap membership
 */
public record Configuration(LogPosition position, Membership membership) {
    /** Returns the initial configuration of a group. */
    public static Configuration bootstrap(Membership membership) {
        return new Configuration(LogPosition.ZERO, membership);
    }

    public long index() {
        return position.index();
    }
}
