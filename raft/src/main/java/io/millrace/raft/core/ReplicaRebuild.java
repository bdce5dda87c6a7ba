package io.millrace.raft.core;

import io.millrace.raft.leader.LeaderState;
import io.millrace.raft.leader.Progress;
import io.millrace.raft.membership.Configuration;
import io.millrace.raft.message.HardState;
import io.millrace.raft.message.Message.RebuildRequest;
import io.millrace.raft.message.Message.Superseded;
import io.millrace.raft.model.NodeId;
import io.millrace.raft.model.RaftSettings;
import io.millrace.raft.model.Role;
import java.util.Optional;
import java.util.Random;

/**
 * The protocol that rebuilds a member whose disk is damaged or lost (docs/dev/raft.md#membership-changes).
 *
 * <ol>
 *   <li>A follower with a damaged log asks the leader to be rebuilt. A damaged leader transfers leadership first.
 *   <li>The leader commits a configuration that names the member's next incarnation and removes its vote.
 *   <li>The member discards its log and restarts in that incarnation.
 *   <li>The member has recovered once that configuration is committed and on its new disk.
 * </ol>
 *
 * <p>A member that has lost its disk restarts in a new incarnation at once, and the leader then admits that one.
 */
final class ReplicaRebuild {
    private static final long NEVER_MILLIS = Long.MIN_VALUE / 2;

    private final RaftState state;
    private final RaftLog log;
    private final RaftSettings settings;
    private final Reconfiguration reconfiguration;
    private final Random random;

    private boolean logCorrupt;
    private long lastRequestMillis = NEVER_MILLIS;

    ReplicaRebuild(RaftState state, RaftSettings settings, Reconfiguration reconfiguration, Random random) {
        this.state = state;
        this.log = state.log();
        this.settings = settings;
        this.reconfiguration = reconfiguration;
        this.random = random;
    }

    /** Returns whether part of this member's log is unreadable. */
    boolean isLogCorrupt() {
        return logCorrupt;
    }

    void onLogCorrupted() {
        logCorrupt = true;
        LeaderState leadership = state.leadership();
        if (leadership != null) {
            leadership.markLogCorrupt();
            leadership.maybeTransferLeadership(state.nowMillis(), log.commitIndex(), log.durableIndex(), state.out());
        } else {
            requestRebuild();
        }
    }

    /** Repeats the request of a damaged follower, at most once per heartbeat interval. */
    void repeatRequestIfDue() {
        if (state.nowMillis() - lastRequestMillis >= settings.heartbeatMillis()) {
            requestRebuild();
        }
    }

    private void requestRebuild() {
        Optional<NodeId> leader = state.leader();
        if (logCorrupt && state.role() == Role.FOLLOWER && leader.isPresent()) {
            lastRequestMillis = state.nowMillis();
            state.send(new RebuildRequest(state.self(), leader.get(), state.term(), state.incarnation()));
        }
    }

    void onRebuildRequest(RebuildRequest request) {
        Progress progress = state.recordContact(request, request.incarnation());
        if (progress != null) {
            progress.onRebuildRequested();
            reconfiguration.advance();
        }
    }

    /**
     * Rejoins in a new incarnation if this member is still running as the superseded one. Its disk was then replaced by
     * an older copy, so it has forgotten votes and acknowledgements. The new incarnation is random, because the ones
     * that follow its own have been used. Usually the leader has only received a delayed message, and nothing happens.
     */
    void onSuperseded(Superseded notice) {
        if (notice.incarnation() == state.incarnation()
                && notice.term() == state.term()
                && state.role() != Role.LEADER) {
            state.startRecovery(random.nextLong() | 1);
            state.becomeFollower(state.term(), Optional.of(notice.from()));
        }
    }

    /** See {@link RaftCore#mustDiscardLog}. */
    boolean mustDiscardLog() {
        return state.committedConfiguration().membership().incarnationOf(state.self())
                == HardState.nextIncarnation(state.incarnation());
    }

    /**
     * Ends recovery once the configuration that names this incarnation is committed and on this member's disk. Waiting
     * only for the commit would allow this race:
     *
     * <pre>
     *   The journal is lost and the log ends at 403. The member knows only the initial membership.
     *   Entries 404 to 560 arrive, all committed; 524 names the new incarnation.
     *   "Recovered" reaches the journal before the entries reach the log, and the power fails.
     *   The member restarts as recovered, with a log that ends at 403.
     *   It uses the initial membership, and could be elected by members that have since been removed.
     * </pre>
     */
    void finishRecoveryIfAdmitted() {
        Configuration committed = state.committedConfiguration();
        if (!state.isRecovered()
                && committed.index() <= log.durableIndex()
                && committed.membership().incarnationOf(state.self()) == state.incarnation()) {
            state.finishRecovery();
        }
    }
}
