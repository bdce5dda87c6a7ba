package io.millrace.raft.model;

import java.util.List;

/**
 * The state of a group with nothing to do, as one of its members knows it.
 *
 * @param last the end of the member's log, which is committed
 * @param leader the broker of the leader that has committed it
 * @param voters the brokers of all members, in ascending order
 */
public record IdleState(LogPosition last, int leader, List<Integer> voters) {
    public IdleState {
        voters = List.copyOf(voters.stream().sorted().toList());
    }
}
