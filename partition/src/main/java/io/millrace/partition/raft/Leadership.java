package io.millrace.partition.raft;

import java.util.Comparator;
import java.util.List;
import java.util.Map;
import java.util.NavigableMap;
import java.util.NavigableSet;
import java.util.Optional;
import java.util.Set;
import java.util.TreeMap;
import java.util.TreeSet;
import org.jspecify.annotations.Nullable;

/**
 * The state of a leader during one term. It tracks each follower's progress, decides what to send, computes the index
 * replicated on a majority, and checks that a quorum is still reachable.
 */
final class Leadership {
    private final NodeId self;
    private final long term;
    private final RaftSettings settings;
    private final TermHistory log;
    /** Sorted, so that messages are emitted in a deterministic order. */
    private final TreeMap<NodeId, Progress> peers = new TreeMap<>();

    private final long noOpIndex;
    private Membership membership;
    private final DueChanges changes;

    private @Nullable Transfer transfer;
    private final Succession succession;
    /** Whether this leader's own log is corrupt. */
    private boolean damaged;
    /** Whether a member needs entries that this leader cannot read. */
    private boolean cannotServe;

    private final ReadIndexQueue reads;
    private long quorumCheckMillis;
    Leadership(
            NodeId self,
            long term,
            Membership membership,
            RaftSettings settings,
            TermHistory log,
            long nextIndex,
            long nowMillis) {
        this.self = self;
        this.term = term;
        this.membership = membership;
        this.settings = settings;
        this.log = log;
        this.reads = new ReadIndexQueue(settings);
        this.succession = new Succession(settings, nowMillis);
        this.quorumCheckMillis = nowMillis + settings.electionTimeoutMillisMax();
        this.noOpIndex = nextIndex;
        this.changes = new DueChanges(self, settings, peers);
        for (NodeId peer : others(membership)) {
            peers.put(peer, new Progress(membership.incarnationOf(peer), nextIndex, nowMillis));
        }
    }

    private NavigableSet<NodeId> others(Membership of) {
        TreeSet<NodeId> others = new TreeSet<>(of.members().keySet());
        others.remove(self);
        return others;
    }

    NavigableMap<NodeId, Progress> peers() {
        return peers;
    }

    /** Returns the index of the no-op, which is the first entry of this term. */
    long noOpIndex() {
        return noOpIndex;
    }

    /** Applies a new membership. Removed members keep receiving messages until {@link #farewell}. */
    void changeMembership(Membership changed, long nowMillis) {
        membership = changed;
        reads.membershipChanged();
        for (NodeId peer : others(changed)) {
            peers.computeIfAbsent(peer, p -> new Progress(changed.incarnationOf(peer), log.lastIndex() + 1, nowMillis));
        }
    }

    /** Sends removed members a final heartbeat and drops them. Called when the change is committed. */
    void farewell(long nowMillis, long commitIndex, Output.Builder out) {
        NavigableSet<NodeId> staying = others(membership);
        peers.forEach((peer, progress) -> {
            if (!staying.contains(peer)) {
                heartbeat(peer, progress, nowMillis, commitIndex, out);
            }
        });
        peers.keySet().retainAll(staying);
    }

    Optional<TransferRefusal> refusalOfTransfer(NodeId target, long nowMillis) {
        Progress progress = peers.get(target);
        if (transfer != null) {
            return Optional.of(TransferRefusal.TRANSFERRING);
        } else if (target.equals(self)) {
            return Optional.of(TransferRefusal.UNCHANGED);
        } else if (progress == null || !counts(target, progress)) {
            return Optional.of(TransferRefusal.NOT_A_VOTER);
        }
        boolean silent = !progress.wasHeardSince(nowMillis - settings.electionTimeoutMillisMin());
        return silent ? Optional.of(TransferRefusal.SILENT) : Optional.empty();
    }

    /** Starts a leadership transfer if this leader's disk is slow or corrupt. Called periodically. */
    void tendSuccession(long nowMillis, long commitIndex, long durableIndex, Output.Builder out) {
        boolean isSlow = succession.isDiskTooSlow(nowMillis, commitIndex, durableIndex);
        if (damaged) {
            handOverTo(succession.soundHeir(nowMillis, commitIndex, voting()), nowMillis, out);
        }
        // Even if no voter has an intact log, two corrupt members may together have all entries that a third one needs.
        if (isSlow || cannotServe) {
            stepAside(nowMillis, commitIndex, out);
        }
    }

    /** Starts a leadership transfer if a suitable voter exists and the cooldown has passed. */
    void stepAside(long nowMillis, long commitIndex, Output.Builder out) {
        handOverTo(succession.heir(nowMillis, commitIndex, voting()), nowMillis, out);
    }

    private void handOverTo(Optional<NodeId> heir, long nowMillis, Output.Builder out) {
        if (transfer == null) {
            heir.ifPresent(target -> beginTransfer(target, nowMillis, out));
        }
    }

    private NavigableMap<NodeId, Progress> voting() {
        TreeMap<NodeId, Progress> voting = new TreeMap<>(peers);
        voting.entrySet().removeIf(peer -> !counts(peer.getKey(), peer.getValue()));
        return voting;
    }

    /** Records that this leader's log is corrupt, so it can replicate only the intact parts. */
    void damaged() {
        damaged = true;
    }

    boolean isDamaged() {
        return damaged;
    }

    /** Records that the entries a member needs could not be read. */
    void couldNotRead() {
        cannotServe = damaged;
    }

    void beginTransfer(NodeId target, long nowMillis, Output.Builder out) {
        transfer = Transfer.begun(target, nowMillis, settings);
        Optional.ofNullable(peers.get(target)).ifPresent(progress -> replicateTo(target, progress, out));
        handOver(out);
    }

    boolean isTransferring() {
        return transfer != null;
    }

    void endTransferIfOver(long nowMillis) {
        if (transfer != null && transfer.isOver(nowMillis)) {
            transfer = null;
        }
    }

    /**
     * Sends {@code TimeoutNow} once the transfer target has the whole log. It is resent on every response, because it
     * may be lost.
     */
    void handOver(Output.Builder out) {
        Progress progress = transfer == null ? null : peers.get(transfer.target());
        if (transfer != null && progress != null && progress.matchIndex() == log.lastIndex()) {
            reads.leaseIsOver();
            out.send(new Message.TimeoutNow(self, transfer.target(), term));
        }
    }

    /**
     * Sends {@code TimeoutNow} to the most up-to-date voter when this leader is no longer a voter. In §4.2.2, the group
     * waits for an election timeout instead.
     */
    void abdicate(Output.Builder out) {
        peers.entrySet().stream()
                .filter(peer -> counts(peer.getKey(), peer.getValue()))
                .max(Comparator.comparingLong(peer -> peer.getValue().matchIndex()))
                .ifPresent(peer -> out.send(new Message.TimeoutNow(self, peer.getKey(), term)));
    }

    void resign(Output.Builder out) {
        peers.keySet().forEach(peer -> out.send(new Message.Resigned(self, peer, term)));
    }

    /**
     * Returns whether a member counts toward a quorum. It must be a voter with the incarnation named in the
     * configuration, because a member that lost its disk may have forgotten a promise to a later leader.
     */
    boolean counts(NodeId peer, Progress progress) {
        return membership.isVoter(peer) && progress.incarnation() == membership.incarnationOf(peer);
    }

    /** Returns the planner for membership changes. */
    DueChanges changes() {
        return changes;
    }

    boolean hasCaughtUp(NodeId peer, long nowMillis) {
        return changes.hasCaughtUp(membership, peer, nowMillis);
    }

    Optional<MembershipChange> dueChange(long nowMillis) {
        return changes.next(membership, damaged, nowMillis);
    }

    /** Returns whether a membership change is pending, or will be once a member has caught up. */
    boolean awaitsChange(long nowMillis) {
        return changes.isAwaited(membership, damaged, nowMillis);
    }

    /**
     * Transfers leadership to a target voter if this leader is the last voter to be removed. Attempts are repeated with
     * a backoff, because a transfer can fail.
     */
    void makeWay(long nowMillis, long commitIndex, Output.Builder out) {
        if (transfer == null) {
            changes.heirs(membership, nowMillis).ifPresent(wanted -> {
                NavigableMap<NodeId, Progress> heirs = voting();
                heirs.keySet().retainAll(wanted);
                handOverTo(succession.soundHeir(nowMillis, commitIndex, heirs), nowMillis, out);
            });
        }
    }

    /** Requests a read of the entries that each member lacks, as far as flow control allows. */
    void replicate(Output.Builder out) {
        peers.forEach((peer, progress) -> replicateTo(peer, progress, out));
    }

    void replicateTo(NodeId peer, Progress progress, Output.Builder out) {
        if (needsSnapshot(progress)) {
            sendSnapshot(peer, progress, out);
        } else if (progress.mayRead(log.lastIndex(), settings)) {
            progress.readStarted();
            out.replicate(new Output.Replicate(
                    peer,
                    term,
                    beforeNext(progress),
                    progress.nextIndex(),
                    log.lastIndex(),
                    settings.appendBytesMax()));
        }
    }

    private boolean needsSnapshot(Progress progress) {
        return progress.nextIndex() <= log.start().index();
    }

    /** Sends a snapshot chunk to a member whose next entry is before the start of the log. */
    private void sendSnapshot(NodeId peer, Progress progress, Output.Builder out) {
        if (progress.maySendSnapshot()) {
            progress.readStarted();
            out.sendSnapshot(new Output.SendSnapshot(peer, term, log.start(), progress.snapshotBytes()));
        }
    }

    /**
     * Handles a prefix truncation. Members that need deleted entries get the new snapshot, and transfers of the old one
     * restart.
     */
    void logTrimmed(Output.Builder out) {
        peers.values().forEach(Progress::beginSnapshot);
        replicate(out);
    }

    /** Sends the heartbeats and commit index updates that are due. */
    void heartbeats(long nowMillis, long commitIndex, Output.Builder out) {
        peers.forEach((peer, progress) -> {
            if (nowMillis >= progress.heartbeatDueMillis(settings)) {
                heartbeat(peer, progress, nowMillis, commitIndex, out);
            }
        });
    }

    private void heartbeat(NodeId peer, Progress progress, long nowMillis, long commitIndex, Output.Builder out) {
        progress.heartbeatSent(nowMillis, settings);
        out.send(new Message.AppendRequest(self, peer, term, beforeNext(progress), List.of(), commitIndex));
    }

    /**
     * Returns whether every member except the absent ones has recently responded and has the whole log, and no log read
     * is in progress. A read that completed after quiescing would wake its recipient, which would then find its leader
     * silent.
     */
    boolean allHaveEverythingBut(Set<NodeId> absent, long nowMillis) {
        for (Map.Entry<NodeId, Progress> peer : peers.entrySet()) {
            Progress progress = peer.getValue();
            boolean isAwaited = !absent.contains(peer.getKey())
                    && (progress.matchIndex() != log.lastIndex()
                            || nowMillis - progress.lastHeardMillis() > settings.electionTimeoutMillisMin());
            if (progress.isReading() || isAwaited) {
                return false;
            }
        }
        return true;
    }

    /** Returns whether the member is known to lack entries. Returns false for a node that is not a member. */
    boolean lacksSomething(NodeId member) {
        Progress progress = peers.get(member);
        return progress != null && progress.matchIndex() != log.lastIndex();
    }

    void quiesce(Output.Builder out) {
        for (NodeId peer : peers.keySet()) {
            out.send(new Message.Quiesce(self, peer, term, log.last()));
        }
    }

    /** Resets the quorum check and the members' timeouts after quiescence, during which no messages were expected. */
    void wakeUp(long nowMillis) {
        quorumCheckMillis = nowMillis + settings.electionTimeoutMillisMax();
        peers.values().forEach(progress -> progress.isGivenTime(nowMillis));
    }

    NavigableMap<NodeId, RaftStatus.Peer> status(long nowMillis) {
        TreeMap<NodeId, RaftStatus.Peer> status = new TreeMap<>();
        peers.forEach((id, p) -> status.put(id, RaftStatus.Peer.of(p, membership.isVoter(id), nowMillis)));
        return status;
    }

    private LogPosition beforeNext(Progress progress) {
        long previous = Math.max(progress.nextIndex() - 1, log.start().index());
        return new LogPosition(previous, log.termAt(previous));
    }

    void commitAdvanced(long nowMillis) {
        peers.values().forEach(progress -> progress.commitAdvanced(nowMillis));
    }

    /**
     * Adds a read. It completes immediately, later in {@link #advanceReads}, or in {@link #abandonReads} when the
     * leader steps down.
     */
    void ask(ReadIndexQueue.Read read, long nowMillis, long commitIndex, Output.Builder out) {
        if (reads.add(read)) {
            advanceReads(nowMillis, commitIndex, out);
        } else {
            answer(read, new ReadOutcome.Refused(ReadOutcome.Reason.OVERLOADED), out);
        }
    }

    void leadershipConfirmed(NodeId peer, long round, long nowMillis, long commitIndex, Output.Builder out) {
        reads.answered(peer, round);
        advanceReads(nowMillis, commitIndex, out);
    }

    /**
     * Makes progress on pending reads. Does nothing until an entry of this term is committed, because the commit index
     * may be stale until then.
     */
    void advanceReads(long nowMillis, long commitIndex, Output.Builder out) {
        if (reads.isEmpty() || log.termAt(commitIndex) != term) {
            return;
        }
        if (reads.hasLease(nowMillis)) {
            reads.takeWaiting().forEach(read -> answer(read, new ReadOutcome.Ready(commitIndex), out));
        }
        do {
            if (reads.isRoundOpen() && isConfirmed()) {
                ReadOutcome ready = new ReadOutcome.Ready(reads.roundIndex());
                reads.endRound().forEach(read -> answer(read, ready, out));
            }
            if (reads.beginRound(commitIndex, nowMillis)) {
                probe(out);
            }
        } while (reads.isRoundOpen() && isConfirmed()); // a single voter confirms its own round
    }

    private boolean isConfirmed() {
        TreeSet<NodeId> agreeing = new TreeSet<>(reads.answered());
        agreeing.add(self);
        return Quorum.isMajority(membership.voters(), agreeing);
    }

    /** Asks those again whose answer is missing. */
    void probeAgain(long nowMillis, Output.Builder out) {
        if (nowMillis >= reads.resendMillis(settings)) {
            reads.resent(nowMillis);
            probe(out);
        }
    }

    private void probe(Output.Builder out) {
        for (NodeId peer : peers.keySet()) {
            if (membership.isVoter(peer) && !reads.answered().contains(peer)) {
                out.send(new Message.LeadershipProbe(self, peer, term, reads.round()));
            }
        }
    }

    boolean hasReads() {
        return !reads.isEmpty();
    }

    void abandonReads(Output.Builder out) {
        reads.abandon().forEach(read -> answer(read, new ReadOutcome.Refused(ReadOutcome.Reason.NOT_LEADER), out));
    }

    private void answer(ReadIndexQueue.Read read, ReadOutcome outcome, Output.Builder out) {
        if (read.from().equals(self)) {
            out.readAnswered(read.id(), outcome);
        } else {
            out.send(new Message.ReadIndexResponse(self, read.from(), term, read.id(), outcome));
        }
    }

    /** Returns the highest index that a majority of the voters has on disk. */
    long majorityMatch(long ownDurableIndex) {
        return Quorum.reachedByMajority(
                membership.voters(), voter -> voter.equals(self) ? ownDurableIndex : matchIndexOf(voter));
    }

    int membersWithout(long index, long nowMillis) {
        return (int) peers.values().stream()
                .filter(progress -> !isInSync(progress, index, nowMillis))
                .count();
    }

    int votersWith(long index, long nowMillis) {
        return (int) membership.voters().stream()
                .filter(voter -> voter.equals(self) || isInSync(voter, index, nowMillis))
                .count();
    }

    private boolean isInSync(NodeId voter, long index, long nowMillis) {
        Progress progress = peers.get(voter);
        return progress != null && counts(voter, progress) && isInSync(progress, index, nowMillis);
    }

    private boolean isInSync(Progress progress, long index, long nowMillis) {
        return progress.wasHeardSince(nowMillis - settings.electionTimeoutMillisMax())
                && progress.matchIndex() >= index;
    }

    private long matchIndexOf(NodeId voter) {
        Progress progress = peers.get(voter);
        return progress == null || !counts(voter, progress) ? 0 : progress.matchIndex();
    }

    /**
     * Runs the check-quorum test (§6.2), at most once per election timeout.
     *
     * @return true if the test ran and no majority of voters has responded within the maximum silence time
     */
    boolean hasLostQuorum(long nowMillis) {
        if (nowMillis < quorumCheckMillis) {
            return false;
        }
        quorumCheckMillis = nowMillis + settings.electionTimeoutMillisMin();
        TreeSet<NodeId> heard = new TreeSet<>();
        heard.add(self);
        peers.forEach((peer, progress) -> {
            if (counts(peer, progress) && nowMillis - progress.lastHeardMillis() <= settings.silenceMillisMax()) {
                heard.add(peer);
            }
        });
        return !Quorum.isMajority(membership.voters(), heard);
    }

    long deadlineMillis() {
        long deadline = Math.min(quorumCheckMillis, reads.resendMillis(settings));
        deadline = Math.min(deadline, succession.deadlineMillis());
        if (transfer != null) {
            deadline = Math.min(deadline, transfer.untilMillis());
        }
        for (Progress progress : peers.values()) {
            deadline = Math.min(deadline, progress.heartbeatDueMillis(settings));
        }
        return deadline;
    }
}
