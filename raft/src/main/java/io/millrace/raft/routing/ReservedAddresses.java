package io.millrace.raft.routing;

/** The addresses of peer frames that belong to no Raft group. */
public final class ReservedAddresses {
    /** The address of actor messages. */
    public static final GroupKey ACTORS = new GroupKey(-1, 0);

    /** The address at which frames arrive if their group has no running member. It is never sent. */
    public static final GroupKey NOT_RUNNING = new GroupKey(-1, 1);

    private ReservedAddresses() {}
}
