package io.millrace.node.lifecycle;

import io.millrace.raft.model.IdleState;
import java.util.ArrayList;
import java.util.Comparator;
import java.util.List;
import java.util.Optional;
import java.util.Set;
import java.util.function.Predicate;
import java.util.stream.Collectors;
import java.util.stream.Stream;

/**
 * What the other members of one group have reported, and what follows from that. Pure.
 *
 * <p>Two members are <em>equal</em> if both are passive and their logs end with the same entry. A commit needs a running
 * majority, so while a majority is equal, no later entry is committed. The first member of that majority is then
 * <em>advertised</em> to clients as the leader. The fittest brokers come first. Among those, the order starts with the
 * last leader, and continues with the next higher broker ids.
 */
final class GroupReports {
    /** @param round the latest round in which the peer has responded with this report, or 0 */
    record Peer(int broker, MemberReport report, long round) {
        boolean is(MemberReport.Kind kind) {
            return report.kind() == kind;
        }

        boolean isPassiveAt(IdleState log) {
            return is(MemberReport.Kind.PASSIVE)
                    && report.last().equals(log.last())
                    && log.voters().contains(broker);
        }
    }

    private final int self;
    private final LifecycleContext context;

    /** The brokers of all members, according to the metadata. */
    private List<Integer> brokers = List.of();

    /** The reachable members whose state is known. The list is immutable, because that takes the least memory. */
    private List<Peer> peers = List.of();

    GroupReports(int self, LifecycleContext context) {
        this.self = self;
        this.context = context;
    }

    List<Integer> brokers() {
        return brokers;
    }

    void setBrokers(List<Integer> current) {
        brokers = current;
        peers = peers.stream().filter(peer -> isTracked(peer.broker())).toList();
    }

    /** A replica that a reassignment is still adding gets no updates from the others, so it ignores their responses. */
    private boolean isTracked(int broker) {
        return brokers.contains(broker) && brokers.contains(self);
    }

    /**
     * Records a report, and returns whether it differs from that member's previous one.
     *
     * @param round the number of this broker's request to which the report responds, or 0 if it is no response
     */
    boolean onReport(int broker, MemberReport report, long round) {
        if (!isTracked(broker)) {
            return false;
        }
        Peer known = peerOn(broker);
        boolean hasChanged = !known.report().equals(report);
        List<Peer> next = new ArrayList<>(peers);
        next.remove(known);
        if (report.kind() != MemberReport.Kind.UNKNOWN) {
            next.add(new Peer(broker, report, hasChanged ? round : Math.max(round, known.round())));
        }
        peers = List.copyOf(next);
        return hasChanged;
    }

    // Who runs

    boolean has(MemberReport.Kind kind) {
        return count(peer -> peer.is(kind)) > 0;
    }

    boolean hasRunningPeer() {
        return count(peer -> !peer.is(MemberReport.Kind.PASSIVE)) > 0;
    }

    /** Returns whether that broker's member is passive, or is a leader that wants the group to passivate. */
    boolean isResting(int broker) {
        return peerOn(broker).is(MemberReport.Kind.PASSIVE) || peerOn(broker).is(MemberReport.Kind.IDLE_LEADER);
    }

    /** Returns whether a member has neither a run nor a summary, on a broker that has no free slot for it. */
    boolean hasPeerWithoutSlot() {
        return brokers.stream()
                .anyMatch(broker -> peerOn(broker).is(MemberReport.Kind.UNKNOWN)
                        && context.exchange.statusOf(broker).crowded());
    }

    Optional<Peer> idleLeader() {
        return peers.stream()
                .filter(peer -> peer.is(MemberReport.Kind.IDLE_LEADER))
                .max(Comparator.comparingLong(peer -> peer.report().last().index()));
    }

    /** Returns the brokers whose members cannot catch up now, so that an idle leader need not wait for them. */
    Set<Integer> brokersAllowedToLag() {
        return brokers.stream()
                .filter(broker ->
                        peerOn(broker).is(MemberReport.Kind.UNKNOWN) || fitnessOf(broker) == Fitness.CANNOT_APPEND)
                .collect(Collectors.toSet());
    }

    boolean isMajorityConnected() {
        return 2
                        * brokers.stream()
                                .filter(broker -> broker == self || context.exchange.isConnected(broker))
                                .count()
                > brokers.size();
    }

    /** Returns whether the other members are an equal majority, and so do not need this one. */
    boolean hasEqualMajorityOfPeers() {
        return peers.stream()
                .anyMatch(one -> one.is(MemberReport.Kind.PASSIVE)
                        && 2 * count(other -> other.report().equals(one.report())) > brokers.size());
    }

    // For a member whose own log is known

    boolean isInEqualMajority(IdleState log) {
        return isMajority(log, count(peer -> peer.isPassiveAt(log)));
    }

    boolean hasUnequalPeer(IdleState log) {
        return count(peer -> !peer.isPassiveAt(log)) > 0;
    }

    boolean isAdvertised(IdleState log) {
        return !hasRunningPeer() && isInEqualMajority(log) && isFirstOfEquals(log);
    }

    /**
     * Returns whether this member must wake the group because the logs differ. Of equal members, only one does. If a
     * member is advertised, only that one does, because it might otherwise get its slot too late to be elected.
     */
    boolean mustWakeForCatchUp(IdleState log) {
        return !hasRunningPeer()
                && hasUnequalPeer(log)
                && isFirstOfEquals(log)
                && (isInEqualMajority(log) || !hasEqualMajorityOfPeers());
    }

    /**
     * Returns whether a majority has responded to a later round as equal members. The log then has every entry that was
     * committed before that later round. This is the counterpart of ReadIndex (§6.4 of the Raft dissertation).
     */
    boolean isConfirmedAfter(IdleState log, long round) {
        return isMajority(log, count(peer -> peer.isPassiveAt(log) && peer.round() > round));
    }

    /** Returns this broker, followed by those of the equal members. */
    List<Integer> inSync(IdleState log) {
        return Stream.concat(
                        Stream.of(self),
                        peers.stream()
                                .filter(peer -> peer.isPassiveAt(log))
                                .map(Peer::broker)
                                .sorted())
                .toList();
    }

    /** All equal members must use the same order, so the fitness counts only if each of their brokers reports it. */
    private boolean isFirstOfEquals(IdleState log) {
        boolean usesFitness = count(peer -> peer.isPassiveAt(log) && fitnessOf(peer.broker()) == Fitness.UNKNOWN) == 0;
        List<Integer> voters = log.voters();
        Comparator<Integer> order = Comparator.comparing(
                        (Integer broker) -> usesFitness ? fitnessOf(broker) : Fitness.UNKNOWN)
                .thenComparingInt(
                        broker -> Math.floorMod(voters.indexOf(broker) - voters.indexOf(log.leader()), voters.size()));
        return count(peer -> peer.isPassiveAt(log) && order.compare(peer.broker(), self) < 0) == 0;
    }

    private Fitness fitnessOf(int broker) {
        return broker == self
                ? context.conditions.fitness()
                : context.exchange.statusOf(broker).fitness();
    }

    private Peer peerOn(int broker) {
        for (Peer peer : peers) {
            if (peer.broker() == broker) {
                return peer;
            }
        }
        return new Peer(broker, MemberReport.UNKNOWN, 0);
    }

    private int count(Predicate<Peer> condition) {
        int count = 0;
        for (Peer peer : peers) {
            count += condition.test(peer) ? 1 : 0;
        }
        return count;
    }

    /** Returns whether this member and that many others are a majority. */
    private static boolean isMajority(IdleState log, int others) {
        return 2 * (others + 1) > log.voters().size();
    }
}
