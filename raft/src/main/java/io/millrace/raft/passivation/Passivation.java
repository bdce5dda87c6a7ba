package io.millrace.raft.passivation;

import io.millrace.raft.model.LogPosition;
import io.millrace.raft.passivation.MemberReport.Kind;
import java.util.ArrayList;
import java.util.Comparator;
import java.util.List;
import java.util.Objects;
import java.util.Optional;
import java.util.function.Predicate;
import java.util.stream.Stream;
import org.jspecify.annotations.Nullable;

/**
 * The passivation state of one member, and the decisions that follow from it. Pure and not thread-safe.
 *
 * <p>For Raft, passivation is a clean stop, and waking is a restart that is followed by an ordinary election. A passive
 * member therefore never votes or commits. A group passivates in three steps:
 *
 * <ol>
 *   <li>The leader has been idle for some time, and reports that with the end of its log.
 *   <li>Each follower whose log ends there stops, and reports that it is passive.
 *   <li>The leader stops when all followers that it can reach are passive.
 * </ol>
 *
 * <p>Two members are <em>equal</em> if both are passive and their logs end with the same entry. While a majority is
 * equal, no later entry can be committed. The first member of that majority is then <em>advertised</em> to clients as
 * the leader. The order starts with the last leader, and continues with the next higher broker ids.
 *
 * <p>A broker numbers the requests with which it asks for reports. Each such request is a <em>round</em>.
 */
public final class Passivation {
    public enum Phase {
        /** The member does not run, and the contents of its log are unknown. */
        CLOSED,
        RUNNING,
        /** The member has been asked to stop, and may still refuse. */
        STOPPING,
        PASSIVE
    }

    /** Why a passive member must start, the most urgent reason first. */
    public enum WakeReason {
        /** Another member of the group runs. */
        PEER,
        CLIENT,
        /** Retention, compaction or a repair is due. */
        MAINTENANCE
    }

    /** @param round the latest round in which the peer has responded with this report, or 0 */
    private record Peer(int broker, MemberReport report, long round) {}

    private final int self;
    private Phase phase = Phase.CLOSED;
    /** Present on a passive member and on an idle leader. */
    private @Nullable IdleState idle;
    /** The reachable members whose state is known. The list is immutable, because that takes the least memory. */
    private List<Peer> peers = List.of();

    private boolean resigned;

    public Passivation(int self) {
        this.self = self;
    }

    public Phase phase() {
        return phase;
    }

    /** Call this before the member can receive a message. */
    public void onStarting() {
        phase = Phase.RUNNING;
        idle = null;
        resigned = false;
    }

    /** Records whether a running member is idle. After {@link #onStopping}, this means that it has refused to stop. */
    public void onChecked(Optional<IdleState> state) {
        phase = Phase.RUNNING;
        idle = state.filter(it -> it.leader() == self).orElse(null);
    }

    public void onStopping() {
        phase = Phase.STOPPING;
    }

    /** @param state present if the member has passivated, and its whole log is durable */
    public void onStopped(Optional<IdleState> state) {
        phase = state.isPresent() ? Phase.PASSIVE : Phase.CLOSED;
        idle = state.orElse(null);
    }

    /** Returns what to report to the other members. */
    public MemberReport report() {
        if (resigned) {
            return MemberReport.UNKNOWN;
        } else if (idle == null) {
            return phase == Phase.CLOSED ? MemberReport.UNKNOWN : MemberReport.ACTIVE;
        }
        return new MemberReport(phase == Phase.PASSIVE ? Kind.PASSIVE : Kind.IDLE_LEADER, idle.last());
    }

    /**
     * Records another member's report. The reports of one member must arrive in order. Pass
     * {@link MemberReport#UNKNOWN} when its broker becomes unreachable.
     *
     * @param round the number of this broker's request to which the report responds, or 0 if it is no response
     */
    public void onReport(int broker, MemberReport report, long round) {
        List<Peer> next = new ArrayList<>();
        long latestRound = round;
        for (Peer peer : peers) {
            if (peer.broker() != broker) {
                next.add(peer);
            } else if (peer.report().equals(report)) {
                latestRound = Math.max(round, peer.round());
            }
        }
        if (report.kind() != Kind.UNKNOWN) {
            next.add(new Peer(broker, report, latestRound));
        }
        peers = List.copyOf(next);
    }

    /** Returns the position at which a running member should now stop, provided that it is idle there. */
    public Optional<LogPosition> stopPosition() {
        if (phase != Phase.RUNNING) {
            return Optional.empty();
        } else if (idle != null) {
            boolean followersHaveStopped = isMajority(count(this::isEqual)) && count(peer -> !isEqual(peer)) == 0;
            return followersHaveStopped ? Optional.of(idle.last()) : Optional.empty();
        }
        return peers.stream()
                .filter(peer -> peer.report().kind() == Kind.IDLE_LEADER)
                .map(peer -> peer.report().last())
                .max(Comparator.comparingLong(LogPosition::index));
    }

    /** Returns whether this member stands in for the leader. */
    public boolean isAdvertised() {
        return speaksForEqualMembers() && isMajority(count(this::isEqual)) && count(Passivation::isRunning) == 0;
    }

    /**
     * Returns whether the other members require this one to start. Of several equal members, only one starts for that
     * reason. The others follow when they learn that it runs.
     */
    public Optional<WakeReason> wakeReason() {
        if (!speaksForEqualMembers() || count(peer -> !isEqual(peer)) == 0) {
            return Optional.empty();
        }
        return Optional.of(count(Passivation::isRunning) > 0 ? WakeReason.PEER : WakeReason.MAINTENANCE);
    }

    /**
     * Returns whether a majority has responded to a later round as equal members. The log then has every entry that was
     * committed before that later round.
     * This is the counterpart of ReadIndex (§6.4 of the Raft dissertation).
     */
    public boolean isConfirmedAfter(long round) {
        return phase == Phase.PASSIVE && isMajority(count(peer -> isEqual(peer) && peer.round() > round));
    }

    /** Returns whether enough members are reachable for the group to elect a leader. */
    public boolean reachesMajority() {
        return isMajority(count(peer -> true));
    }

    /**
     * Lets the next member be advertised, because this broker is stopping. It does nothing if the others need this one.
     */
    public void resign() {
        resigned = phase == Phase.PASSIVE && isMajority(count(this::isEqual) - 1);
    }

    /** Returns this broker, followed by those whose members are passive with the same log. */
    public List<Integer> inSync() {
        return Stream.concat(
                        Stream.of(self),
                        peers.stream().filter(this::isEqual).map(Peer::broker).sorted())
                .toList();
    }

    /** Returns whether this is the first of the equal members, and their leader has stopped too. */
    private boolean speaksForEqualMembers() {
        return phase == Phase.PASSIVE
                && !resigned
                && count(peer -> reports(peer, Kind.IDLE_LEADER)) == 0
                && count(peer -> isEqual(peer) && rank(peer.broker()) < rank(self)) == 0;
    }

    /** The order starts at the last leader, so the groups of a lost broker go to the next one. */
    private int rank(int broker) {
        IdleState state = Objects.requireNonNull(idle);
        List<Integer> voters = state.voters();
        return Math.floorMod(voters.indexOf(broker) - voters.indexOf(state.leader()), voters.size());
    }

    private boolean isEqual(Peer peer) {
        return reports(peer, Kind.PASSIVE);
    }

    private boolean reports(Peer peer, Kind kind) {
        return isVoter(peer)
                && peer.report().kind() == kind
                && peer.report().last().equals(Objects.requireNonNull(idle).last());
    }

    private static boolean isRunning(Peer peer) {
        return peer.report().kind() != Kind.PASSIVE;
    }

    private boolean isVoter(Peer peer) {
        return idle != null && idle.voters().contains(peer.broker());
    }

    private int count(Predicate<Peer> condition) {
        int count = 0;
        for (Peer peer : peers) {
            count += isVoter(peer) && condition.test(peer) ? 1 : 0;
        }
        return count;
    }

    /** Returns whether this member and that many others are a majority. */
    private boolean isMajority(int others) {
        return idle != null && 2 * (others + 1) > idle.voters().size();
    }
}
