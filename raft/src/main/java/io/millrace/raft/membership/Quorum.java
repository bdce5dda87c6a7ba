package io.millrace.raft.membership;

import io.millrace.raft.model.NodeId;
import java.util.Arrays;
import java.util.Collection;
import java.util.Set;
import java.util.function.ToLongFunction;

/** Majority calculations. */
public final class Quorum {
    private Quorum() {}

    public static boolean isMajority(Set<NodeId> voters, Collection<NodeId> agreeing) {
        long count = agreeing.stream().filter(voters::contains).distinct().count();
        return count > voters.size() / 2;
    }

    /** Returns the largest value that a majority of the voters has reached (§3.6, etcd's {@code CommittedIndex}). */
    public static long reachedByMajority(Set<NodeId> voters, ToLongFunction<NodeId> value) {
        long[] values = new long[voters.size()];
        int i = 0;
        for (NodeId voter : voters) {
            values[i++] = value.applyAsLong(voter);
        }
        Arrays.sort(values);
        return values[(values.length - 1) / 2];
    }
}
