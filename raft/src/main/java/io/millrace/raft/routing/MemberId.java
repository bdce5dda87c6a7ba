package io.millrace.raft.routing;

/** The identity of one member of a Raft group. Implementations are immutable values. */
public interface MemberId {
    /** The start of every {@link #persistenceId}. */
    String PERSISTENCE_PREFIX = "raft|";

    /** Returns the group's unique name, which is a valid file name. It names the log's directory and the journal. */
    String group();

    /** Returns the group's address in frames between brokers. */
    GroupKey groupKey();

    /** Returns the broker that hosts the member. A broker has at most one member of each group. */
    int brokerId();

    /** Returns the member's unique name, for logs and errors. */
    String entityId();

    /** Returns the member's name in the journal. It is stored and is part of a file name, so it must never change. */
    default String persistenceId() {
        return persistenceIdOf(group(), brokerId());
    }

    /** Returns the {@link #persistenceId} of a member that is known only by the name of its directory. */
    static String persistenceIdOf(String group, int brokerId) {
        return PERSISTENCE_PREFIX + group + "@" + brokerId;
    }

    /** Returns the id of the same group's member on another broker. */
    MemberId on(int otherBrokerId);

    /** Returns whether the group holds the cluster metadata. That group has its own threads, and is never throttled. */
    boolean isMetadata();
}
