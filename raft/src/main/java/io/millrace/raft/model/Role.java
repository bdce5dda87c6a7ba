package io.millrace.raft.model;

/**
 * The role of a member. The legal transitions are:
 *
 * <pre>
 * FOLLOWER                 → PRE_CANDIDATE   election timeout
 * FOLLOWER                 → CANDIDATE       TimeoutNow from the leader
 * PRE_CANDIDATE            → CANDIDATE       a majority grants the pre-vote
 * CANDIDATE                → LEADER          a majority grants the vote
 * CANDIDATE                → PRE_CANDIDATE   election timeout
 * PRE_CANDIDATE, CANDIDATE → FOLLOWER        a leader or a later term is discovered
 * LEADER                   → FOLLOWER        a later term is discovered, or the quorum check fails
 * </pre>
 */
public enum Role {
    FOLLOWER,
    PRE_CANDIDATE,
    CANDIDATE,
    LEADER
}
