package io.millrace.partition.raft.routing;

import io.millrace.protocol.PartitionKey;

/** The addresses of peer frames that belong to no Raft group. */
public final class ReservedAddresses {
    /** The address of actor messages. */
    public static final PartitionKey ACTORS = new PartitionKey(-1, 0);

    /** The address at which frames arrive if their group has no running member. It is never sent. */
    public static final PartitionKey NOT_RUNNING = new PartitionKey(-1, 1);

    private ReservedAddresses() {}
}
