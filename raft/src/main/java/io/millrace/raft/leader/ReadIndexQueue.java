package io.millrace.raft.leader;

import io.millrace.raft.model.NodeId;
import io.millrace.raft.model.RaftSettings;
import java.util.ArrayDeque;
import java.util.ArrayList;
import java.util.List;
import java.util.Set;
import java.util.TreeSet;

/**
 * The reads that wait on a leader until it has confirmed its leadership (ReadIndex, §6.4). The leader sends a round of
 * probes to the voters. Once a majority has responded in this term, no later leader can have committed anything before
 * the round started. All reads that arrive during a round share the next one.
 *
 * <pre>
 * read a   read b   read c
 * |------- round 1 -------|------- round 2 -------|
 * </pre>
 *
 * <p>Read a sees what was committed when round 1 started. Reads b and c need round 2, because a newer leader may have
 * committed entries between the start of round 1 and their arrival.
 *
 * <p>Every read needs a round. Leader leases (§6.4.1) would save it, but they return stale data if the leader's clock
 * stops while others continue, as on a suspended machine.
 */
public final class ReadIndexQueue {
    public static final int READS_MAX = 10_000;

    /**
     * A pending read.
     *
     * @param from the requesting member: this one, or a follower that forwarded the read
     */
    public record Read(NodeId from, long id) {}

    private static final long NEVER_MILLIS = Long.MIN_VALUE / 2;

    private final ArrayDeque<Read> waiting = new ArrayDeque<>();
    private final List<Read> roundReads = new ArrayList<>();
    private final TreeSet<NodeId> confirmed = new TreeSet<>();
    private long round;
    private long roundIndex;
    private long sentMillis;

    ReadIndexQueue() {}

    boolean isEmpty() {
        return waiting.isEmpty() && roundReads.isEmpty();
    }

    /** Adds a read, and returns false if the queue is full. */
    boolean add(Read read) {
        if (waiting.size() + roundReads.size() >= READS_MAX) {
            return false;
        }
        waiting.add(read);
        return true;
    }

    boolean isRoundOpen() {
        return !roundReads.isEmpty();
    }

    long round() {
        return round;
    }

    /** Returns the read index of the current round, which is the commit index at its start. */
    long roundIndex() {
        return roundIndex;
    }

    /**
     * Starts a round for all waiting reads, unless a round is in progress.
     *
     * @return whether probes must be sent
     */
    boolean startRound(long commitIndex, long nowMillis) {
        if (isRoundOpen() || waiting.isEmpty()) {
            return false;
        }
        roundReads.addAll(waiting);
        waiting.clear();
        roundIndex = commitIndex;
        nextRound(nowMillis);
        return true;
    }

    private void nextRound(long nowMillis) {
        round++;
        confirmed.clear();
        sentMillis = nowMillis;
    }

    /** Invalidates the confirmations received so far, because the majorities have changed. */
    void onMembershipChanged() {
        if (isRoundOpen()) {
            round++;
            confirmed.clear();
            sentMillis = NEVER_MILLIS;
        }
    }

    /** Records that a voter confirmed this member's leadership in the given round. */
    void confirmed(NodeId voter, long inRound) {
        if (inRound == round) {
            confirmed.add(voter);
        }
    }

    Set<NodeId> confirmed() {
        return confirmed;
    }

    /** Returns when to resend the probe to voters that have not responded. */
    long resendMillis(RaftSettings settings) {
        return isRoundOpen() ? sentMillis + settings.heartbeatMillis() : Long.MAX_VALUE;
    }

    void onResent(long nowMillis) {
        sentMillis = nowMillis;
    }

    /** Ends the round after a majority has confirmed it, and returns its reads. */
    List<Read> endRound() {
        List<Read> done = List.copyOf(roundReads);
        roundReads.clear();
        return done;
    }

    /** Removes and returns all reads. Called when the leader steps down. */
    List<Read> removeAll() {
        List<Read> all = new ArrayList<>(roundReads);
        all.addAll(waiting);
        roundReads.clear();
        waiting.clear();
        return all;
    }
}
