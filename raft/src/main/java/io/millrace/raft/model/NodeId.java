package io.millrace.raft.model;

/** The id of a member of a Raft group. In Millrace, it is the id of the broker that hosts the replica. */
public record NodeId(int value) implements Comparable<NodeId> {
    @Override
    public int compareTo(NodeId other) {
        return Integer.compare(value, other.value);
    }

    @Override
    public String toString() {
        return Integer.toString(value);
    }
}
