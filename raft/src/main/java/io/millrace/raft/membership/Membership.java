package io.millrace.raft.membership;

import io.millrace.raft.model.NodeId;
import java.util.Collections;
import java.util.Map;
import java.util.NavigableMap;
import java.util.NavigableSet;
import java.util.Set;
import java.util.TreeMap;
import java.util.TreeSet;

/**
 * The members of a group. Voters take part in elections and form the quorum. All other members are learners, which only
 * receive the log. Immutable.
 */
public final class Membership {
    public enum MemberType {
        VOTER,
        LEARNER,
        /** A former voter that lost its disk. It is a learner until it has caught up, and is then promoted again. */
        REJOINING
    }

    /**
     * The type and incarnation of a member.
     *
     * @param incarnation the incarnation of the member's disk that is recognized; 0 for the first disk, and a new value
     *     after each loss
     */
    public record Member(MemberType type, long incarnation) {}

    private static final long FIRST_INCARNATION = 0;

    private final NavigableMap<NodeId, Member> members;
    private final NavigableSet<NodeId> voters;
    private final NavigableSet<NodeId> learners;

    /**
     * Creates a membership.
     *
     * @throws IllegalArgumentException if there is no voter
     */
    public Membership(Map<NodeId, Member> members) {
        this.members = Collections.unmodifiableNavigableMap(new TreeMap<>(members));
        TreeSet<NodeId> voting = new TreeSet<>();
        TreeSet<NodeId> learning = new TreeSet<>();
        members.forEach((node, member) -> (member.type() == MemberType.VOTER ? voting : learning).add(node));
        this.voters = Collections.unmodifiableNavigableSet(voting);
        this.learners = Collections.unmodifiableNavigableSet(learning);
        if (voters.isEmpty()) {
            throw new IllegalArgumentException("a group needs at least one voter");
        }
    }

    public static Membership ofVoters(Set<NodeId> voters) {
        TreeMap<NodeId, Member> members = new TreeMap<>();
        voters.forEach(node -> members.put(node, new Member(MemberType.VOTER, FIRST_INCARNATION)));
        return new Membership(members);
    }

    public Membership with(NodeId node, MemberType type, long incarnation) {
        TreeMap<NodeId, Member> changed = new TreeMap<>(members);
        changed.put(node, new Member(type, incarnation));
        return new Membership(changed);
    }

    Membership without(NodeId node) {
        TreeMap<NodeId, Member> changed = new TreeMap<>(members);
        changed.remove(node);
        return new Membership(changed);
    }

    public NavigableMap<NodeId, Member> members() {
        return members;
    }

    public NavigableSet<NodeId> voters() {
        return voters;
    }

    /** Returns all members that are not voters. */
    public NavigableSet<NodeId> learners() {
        return learners;
    }

    /** Returns the number of voters that form a majority. */
    public int quorum() {
        return voters.size() / 2 + 1;
    }

    public boolean isVoter(NodeId node) {
        return voters.contains(node);
    }

    public boolean contains(NodeId node) {
        return members.containsKey(node);
    }

    public boolean has(NodeId node, MemberType type) {
        Member member = members.get(node);
        return member != null && member.type() == type;
    }

    /** Returns the incarnation of a member, or 0 if the node is not a member. */
    public long incarnationOf(NodeId node) {
        Member member = members.get(node);
        return member == null ? FIRST_INCARNATION : member.incarnation();
    }

    @Override
    public boolean equals(Object other) {
        return other instanceof Membership that && members.equals(that.members);
    }

    @Override
    public int hashCode() {
        return members.hashCode();
    }

    /** Returns a text such as {@code 1, 2, 3 rejoining #5f, 4 learner}. */
    @Override
    public String toString() {
        StringBuilder text = new StringBuilder();
        members.forEach((node, member) -> {
            text.append(text.isEmpty() ? "" : ", ").append(node);
            if (member.type() != MemberType.VOTER) {
                text.append(' ').append(member.type().name().toLowerCase(java.util.Locale.ROOT));
            }
            if (member.incarnation() != FIRST_INCARNATION) {
                text.append(" #").append(Long.toHexString(member.incarnation()));
            }
        });
        return text.toString();
    }
}
