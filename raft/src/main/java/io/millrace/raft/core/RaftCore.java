package io.millrace.raft.core;

import io.millrace.raft.leader.LeaderState;
import io.millrace.raft.leader.RaftStatus;
import io.millrace.raft.leader.ReplicationFlow;
import io.millrace.raft.membership.Configuration;
import io.millrace.raft.membership.Membership;
import io.millrace.raft.message.CommandResult;
import io.millrace.raft.message.HardState;
import io.millrace.raft.message.Input;
import io.millrace.raft.message.Message;
import io.millrace.raft.message.Message.AppendAccepted;
import io.millrace.raft.message.Message.AppendRejected;
import io.millrace.raft.message.Message.AppendRequest;
import io.millrace.raft.message.Message.InstallSnapshot;
import io.millrace.raft.message.Message.LeadershipConfirmed;
import io.millrace.raft.message.Message.LeadershipProbe;
import io.millrace.raft.message.Message.PreVoteRequest;
import io.millrace.raft.message.Message.PreVoteResponse;
import io.millrace.raft.message.Message.Quiesce;
import io.millrace.raft.message.Message.ReadIndexRequest;
import io.millrace.raft.message.Message.ReadIndexResponse;
import io.millrace.raft.message.Message.RebuildRequest;
import io.millrace.raft.message.Message.Resigned;
import io.millrace.raft.message.Message.SnapshotReceived;
import io.millrace.raft.message.Message.TimeoutNow;
import io.millrace.raft.message.Message.VoteRequest;
import io.millrace.raft.message.Message.VoteResponse;
import io.millrace.raft.message.Output;
import io.millrace.raft.message.Output.RoleChange;
import io.millrace.raft.message.TransferRejection;
import io.millrace.raft.model.Entry;
import io.millrace.raft.model.Invariant;
import io.millrace.raft.model.LogPosition;
import io.millrace.raft.model.NodeId;
import io.millrace.raft.model.RaftSettings;
import io.millrace.raft.model.Role;
import io.millrace.raft.model.TermHistory;
import io.millrace.raft.snapshot.SnapshotChunk;
import java.util.List;
import java.util.Optional;
import java.util.Random;
import java.util.TreeMap;
import java.util.function.ObjLongConsumer;

/**
 * One member of a Raft group, as a deterministic state machine: {@link #step} takes an event and returns the actions to
 * perform. It has no thread, clock, disk or network, and the same inputs always produce the same outputs.
 *
 * <p>This class routes each input to one part of the protocol: {@code Election}, {@code LeaderReplication},
 * {@code FollowerReplication}, {@code SnapshotReplication}, {@code Reconfiguration}, {@code ReadIndexProtocol},
 * {@code ReplicaRebuild} or {@code QuiescenceControl}. They share the term, role and log in {@code RaftState}.
 *
 * <p>The implementation follows Ongaro's dissertation, "Consensus: Bridging Theory and Practice" (2014), and section
 * numbers in this package refer to it. Of stored entries, the core knows only indexes and terms ({@link TermHistory}).
 *
 * <p>Not thread-safe. A broken invariant throws {@link IllegalStateException}; the caller must then stop the member.
 */
public final class RaftCore {
    private final RaftState state;
    private final RaftLog log;
    private final Reconfiguration reconfiguration;
    private final ReplicaRebuild rebuild;
    private final Election election;
    private final FollowerReplication followerReplication;
    private final LeaderReplication leaderReplication;
    private final SnapshotReplication snapshots;
    private final ReadIndexProtocol reads;
    private final QuiescenceControl quiescence;

    /** The role, term and leader that the caller was last notified of. */
    private RoleChange reportedRole;

    /**
     * Creates a member in the follower role.
     *
     * @param atStart the configuration at the start of the log: that of its snapshot, or else the initial
     *     configuration, which must be the same on all members
     * @param hardState the state that this member last persisted
     * @param terms the indexes and terms of the entries on disk; the core takes ownership of this object
     * @param random the source of election timeouts, incarnations, and request ids that differ between restarts
     */
    public RaftCore(
            NodeId self,
            Configuration atStart,
            RaftSettings settings,
            HardState hardState,
            TermHistory terms,
            Random random,
            long nowMillis) {
        this.log = new RaftLog(terms, atStart, hardState.configurations());
        Invariant.check(
                hardState.term() >= terms.last().term(),
                "the log has term %s, later than the persisted term %s: the journal was lost",
                terms.last().term(),
                hardState.term());
        this.state = new RaftState(self, settings, hardState, log, random, nowMillis);
        this.reconfiguration = new Reconfiguration(state, new ConfChangeRules());
        this.rebuild = new ReplicaRebuild(state, settings, reconfiguration, random);
        this.election = new Election(state, reconfiguration, rebuild);
        this.followerReplication = new FollowerReplication(state, rebuild);
        this.leaderReplication = new LeaderReplication(state, settings, reconfiguration);
        this.snapshots = new SnapshotReplication(state, settings, followerReplication, reconfiguration);
        this.reads = new ReadIndexProtocol(state, followerReplication, new ForwardedReads(random.nextLong(), settings));
        this.quiescence = new QuiescenceControl(state);
        this.reportedRole = new RoleChange(state.role(), state.term(), state.leader(), log.lastIndex());
        election.start();
    }

    // ------------------------------------------------------------------------------------------------------------ step

    /**
     * Processes one input and returns the actions that the caller must perform.
     *
     * @param nowMillis the time on any clock that is monotonic for the lifetime of this object
     */
    public Output step(long nowMillis, Input input) {
        state.beginStep(nowMillis);
        quiescence.beforeInput(input);
        dispatch(input);
        rebuild.finishRecoveryIfAdmitted();
        Optional<RoleChange> roleChange = takeRoleChange();
        if (roleChange.isPresent()) {
            reads.abandonForwardedReads();
        }
        return state.out().build(roleChange, deadlineMillis());
    }

    private void dispatch(Input input) {
        switch (input) {
            case Input.Received received -> receive(received.message());
            case Input.Durable durable -> onDurable(durable);
            case Input.Propose propose -> leaderReplication.onPropose(propose);
            case Input.Sent sent -> leaderReplication.onSent(sent);
            case Input.SnapshotSent sent -> snapshots.onSnapshotSent(sent);
            case Input.ChunkStored stored -> snapshots.onChunkStored(stored);
            case Input.TruncatePrefix request -> snapshots.onTruncatePrefix(request.index());
            case Input.PrefixTruncated truncated -> snapshots.onPrefixTruncated(truncated.start());
            case Input.TimePassed _ -> onTimePassed();
            case Input.Campaign _ -> election.onCampaignRequested();
            case Input.ReadIndex read -> reads.onReadIndex(read.readId());
            case Input.TargetMembers members -> reconfiguration.onMembers(members);
            case Input.TargetVoters target -> reconfiguration.onTarget(target);
            case Input.ChangeMembership request -> reconfiguration.onChangeMembership(request.change());
            case Input.TransferLeadership request -> onTransferLeadership(request.target());
            case Input.YieldLeadership _ -> onYieldLeadership();
            case Input.LogCorrupted _ -> rebuild.onLogCorrupted();
            case Input.PeerUnreachable lost -> election.onPeerUnreachable(lost.node());
            case Input.PeerReachable found -> election.onPeerReachable(found.node());
            case Input.ReadersChanged readers -> followerReplication.onReadersChanged(readers.hasReaders());
            case Input.Resign _ -> onResign();
        }
    }

    /** Applies the rule that a later term makes any member a follower (§3.3). Pre-vote messages are exempt from it. */
    private void receive(Message message) {
        if (message instanceof VoteRequest request && election.isDisruptive(request)) {
            return;
        }
        boolean isPreVote = message instanceof PreVoteRequest || message instanceof PreVoteResponse;
        if (message.term() > state.term() && !isPreVote) {
            state.becomeFollower(message.term(), Optional.empty());
        }
        dispatchMessage(message);
    }

    /** Routes a message. Only a pre-vote can have a later term than the current one. */
    private void dispatchMessage(Message message) {
        switch (message) {
            case AppendRequest request -> followerReplication.onAppendRequest(request);
            case InstallSnapshot request -> snapshots.onInstallSnapshot(request);
            case SnapshotReceived response -> snapshots.onSnapshotReceived(response);
            case Quiesce quiesce -> followerReplication.onQuiesce(quiesce);
            case AppendAccepted response -> leaderReplication.onAppendAccepted(response);
            case AppendRejected response -> leaderReplication.onAppendRejected(response);
            case TimeoutNow request -> election.onTimeoutNow(request);
            case Resigned resigned -> {
                if (resigned.term() == state.term()) {
                    election.onPeerUnreachable(resigned.from());
                }
            }
            case LeadershipProbe probe -> reads.onLeadershipProbe(probe);
            case LeadershipConfirmed response -> reads.onLeadershipConfirmed(response);
            case RebuildRequest request -> rebuild.onRebuildRequest(request);
            case Message.Superseded notice -> rebuild.onSuperseded(notice);
            case ReadIndexRequest request -> reads.onReadIndexRequest(request);
            case ReadIndexResponse response -> reads.onReadIndexResponse(response);
            case VoteRequest request -> election.onVoteRequest(request);
            case VoteResponse response -> election.onVoteResponse(response);
            case PreVoteRequest request -> election.onPreVoteRequest(request);
            case PreVoteResponse response -> election.onPreVoteResponse(response);
        }
    }

    private void onDurable(Input.Durable durable) {
        if (durable.logEpoch() != log.epoch()) {
            return; // The entry may have been truncated since. Entries appended after that get their own report.
        }
        if (!log.markDurable(durable.position())) {
            return;
        }
        state.settleConfigurations();
        if (state.leadership() != null) {
            leaderReplication.commitReplicatedEntries();
        } else {
            followerReplication.onLogDurable();
        }
    }

    private void onTimePassed() {
        reads.expireForwardedReads();
        if (isQuiesced()) {
            return;
        }
        LeaderState leadership = state.leadership();
        if (leadership == null) {
            election.onTimePassed();
        } else {
            tickLeader(leadership, state.nowMillis());
        }
    }

    private void tickLeader(LeaderState leadership, long nowMillis) {
        leadership.abortTransferIfExpired(nowMillis);
        if (leadership.hasLostQuorum(nowMillis, state.unreachable()) && !reconfiguration.revertChange(leadership)) {
            state.stepDown();
        } else if (quiescence.mayQuiesce(leadership)) {
            quiescence.quiesce(leadership);
        } else {
            Output.Builder out = state.out();
            leadership.sendHeartbeats(nowMillis, log.commitIndex(), out);
            leadership.replicate(out);
            leadership.resendProbes(nowMillis, out);
            leadership.maybeTransferLeadership(nowMillis, log.commitIndex(), log.durableIndex(), out);
            reconfiguration.advance(); // Also on a timer, so that a silent member cannot block a change.
        }
    }

    private void onTransferLeadership(NodeId target) {
        LeaderState leadership = state.leadership();
        if (leadership == null) {
            state.out().result(new CommandResult.TransferRejected(TransferRejection.NOT_LEADER));
            return;
        }
        Optional<TransferRejection> refusal = leadership.checkTransfer(target, state.nowMillis());
        if (refusal.isPresent()) {
            state.out().result(new CommandResult.TransferRejected(refusal.get()));
        } else {
            state.out().result(new CommandResult.TransferStarted());
            leadership.startTransfer(target, state.nowMillis(), state.out());
        }
    }

    private void onYieldLeadership() {
        LeaderState leadership = state.leadership();
        if (leadership != null) {
            leadership.yieldLeadership(state.nowMillis(), log.commitIndex(), state.out());
        }
    }

    private void onResign() {
        LeaderState leadership = state.leadership();
        if (leadership != null) {
            leadership.resign(state.out());
            state.stepDown();
        }
    }

    /** Returns the role, term and leader if any of them has changed since the last call. */
    private Optional<RoleChange> takeRoleChange() {
        if (state.role() == reportedRole.role()
                && state.term() == reportedRole.term()
                && state.leader().equals(reportedRole.leader())) {
            return Optional.empty();
        }
        reportedRole = new RoleChange(state.role(), state.term(), state.leader(), log.lastIndex());
        return Optional.of(reportedRole);
    }

    // --------------------------------------------------------------------------- messages that carry data from the log

    /**
     * Builds the message for entries that the caller has read, with the current commit index. The member must still be
     * the leader of the request's term ({@link #isLeaderIn}): under another leader, the log may hold other entries.
     */
    public AppendRequest appendRequest(Output.Replicate request, List<Entry> entries) {
        return leaderReplication.appendRequest(request, entries);
    }

    /**
     * Builds the message for one chunk of a snapshot. The member must still be the leader of the request's term.
     */
    public InstallSnapshot installSnapshot(Output.SendSnapshot request, SnapshotChunk chunk) {
        return new InstallSnapshot(self(), request.to(), request.term(), chunk.id(), chunk.offset(), chunk.bytes());
    }

    /**
     * Returns how far the prefix can be truncated without deleting entries that a responsive follower lacks, or
     * {@link Long#MAX_VALUE} if there is no such follower.
     */
    public long replicatedIndex(long nowMillis) {
        return snapshots.replicatedIndex(nowMillis);
    }

    // --------------------------------------------------------------------------------------------------------- queries

    /** Returns why {@link #step} would throw for a message that has passed {@code MessageValidator}, if it would. */
    public Optional<Contradiction> findContradiction(Message message) {
        return Contradiction.find(state, message);
    }

    public NodeId self() {
        return state.self();
    }

    public long term() {
        return state.term();
    }

    /** Returns the leader of the current term, if this member knows it. */
    public Optional<NodeId> leader() {
        return state.leader();
    }

    public boolean isLeaderIn(long term) {
        return state.isLeaderIn(term);
    }

    /** Returns whether this member is the leader of that term and is not transferring leadership. */
    public boolean mayPropose(long term) {
        return leaderReplication.mayPropose(term);
    }

    /** Returns whether this member is transferring leadership, which takes at most one election timeout. */
    public boolean isTransferring() {
        return state.isTransferring();
    }

    /** Returns whether {@link Input.TimePassed} at that time would start a campaign, as opposed to a quick retry. */
    public boolean isCampaignDue(long atMillis) {
        return election.isCampaignDue(atMillis);
    }

    /** Returns whether this member is campaigning, or has won and not yet committed an entry of its term. */
    public boolean isElecting() {
        Role role = state.role();
        return role == Role.PRE_CANDIDATE
                || role == Role.CANDIDATE
                || (role == Role.LEADER && !state.hasCommittedInTerm());
    }

    /** Returns the time by which the caller must step with {@link Input.TimePassed}; never before the last step. */
    public long deadlineMillis() {
        LeaderState leadership = state.leadership();
        if (leadership == null) {
            return Math.max(state.nowMillis(), Math.min(election.deadlineMillis(), reads.deadlineMillis()));
        } else if (isQuiesced()) {
            return Long.MAX_VALUE;
        }
        // A follower without commit notices confirms the commit index only after a heartbeat. The group must not stay
        // awake for a second one.
        return quiescence.mayQuiesce(leadership) && leadership.omitsCommitNotices()
                ? state.nowMillis()
                : Math.max(state.nowMillis(), leadership.deadlineMillis());
    }

    public long lastIndex() {
        return log.lastIndex();
    }

    public long commitIndex() {
        return log.commitIndex();
    }

    /** Returns the epoch of the entries that the last step appended. {@link Input.Durable} must carry it. */
    public long logEpoch() {
        return log.epoch();
    }

    /** Returns whether the log contains this position or starts at it. */
    public boolean hasInLog(LogPosition position) {
        return log.terms().contains(position);
    }

    /**
     * Returns whether the commit index covers everything committed in earlier terms, and everything that the current
     * leader had committed when it was last heard from. A new leader knows the former only once it commits an entry of
     * its own. A lagging follower learns the latter one batch at a time.
     */
    public boolean hasAllCommittedEntries() {
        return state.hasCommittedInTerm()
                && (state.role() == Role.LEADER || log.commitIndex() >= state.leaderCommitIndex());
    }

    /**
     * Counts the other members that are silent or not known to have the log on disk up to this index. While the group
     * is quiesced, counts the unreachable members instead. Returns 0 on a member that is not the leader.
     */
    public int countLaggingMembers(long index) {
        LeaderState leadership = state.leadership();
        if (leadership == null) {
            return 0;
        }
        return isQuiesced()
                ? (int) leadership.peers().keySet().stream()
                        .filter(this::isUnreachable)
                        .count()
                : leadership.countOutOfSyncMembers(index, state.nowMillis());
    }

    /**
     * Returns whether a voter is this leader, or is reachable and has acknowledged the log up to this index in this
     * term. Unless the group is quiesced, it must also have responded recently. Returns false on a member that is not
     * the leader.
     */
    public boolean isInSync(NodeId voter, long index) {
        LeaderState leadership = state.leadership();
        if (leadership == null || isUnreachable(voter)) {
            return false;
        }
        return voter.equals(self())
                || (leadership.hasAcknowledged(voter, index)
                        && (isQuiesced() || leadership.isActive(voter, state.nowMillis())));
    }

    /** See {@link LeaderState#flowTo}. Only a leader that is not quiesced has a flow. */
    public ReplicationFlow flowTo(NodeId member) {
        LeaderState leadership = state.leadership();
        return leadership == null || isQuiesced() ? ReplicationFlow.NONE : leadership.flowTo(member, state.nowMillis());
    }

    /** See {@link LeaderState#forEachVoter}. Does nothing on a member that is not the leader. */
    public void forEachVoter(ObjLongConsumer<NodeId> action) {
        LeaderState leadership = state.leadership();
        if (leadership != null) {
            leadership.forEachVoter(action);
        }
    }

    /** Returns the membership in effect. After a change, this is a different object. */
    public Membership membership() {
        return state.membership();
    }

    /** Returns whether {@link #membership} is known to be committed. */
    public boolean isMembershipCommitted() {
        return state.isMembershipCommitted();
    }

    /**
     * Returns false while this member recovers from the loss of its disk. It may then have voted in this term or a
     * later one, or acknowledged entries that it no longer has. That stops mattering once a configuration that removes
     * its vote is committed (docs/dev/raft.md#membership-changes).
     */
    public boolean isRecovered() {
        return state.isRecovered();
    }

    /**
     * Returns whether the caller must set the log aside and restart this member, empty, in its next incarnation. The
     * member has asked to be rebuilt, and the group has removed its vote. All its votes and acknowledgements precede
     * that removal.
     */
    public boolean mustDiscardLog() {
        return rebuild.mustDiscardLog();
    }

    /** Returns whether this member is quiesced: it sends no heartbeats and runs no election timer. */
    public boolean isQuiesced() {
        return state.quiescence().isQuiesced();
    }

    /** Returns whether the last report about this node was {@link Input.PeerUnreachable}. */
    public boolean isUnreachable(NodeId node) {
        return quiescence.isUnreachable(node);
    }

    public RaftStatus status() {
        LeaderState leadership = state.leadership();
        return new RaftStatus(
                state.self(),
                state.role(),
                state.hardState(),
                state.leader(),
                state.membership(),
                log.start(),
                log.last(),
                log.commitIndex(),
                log.durableIndex(),
                leadership == null ? new TreeMap<>() : leadership.status(state.nowMillis()));
    }
}
