package io.millrace.raft.core;

import io.millrace.raft.membership.Configuration;
import io.millrace.raft.membership.ConfigurationHistory;
import io.millrace.raft.message.HardState;
import io.millrace.raft.message.Output;
import io.millrace.raft.model.Entry;
import io.millrace.raft.model.EntryType;
import io.millrace.raft.model.Invariant;
import io.millrace.raft.model.LogPosition;
import io.millrace.raft.model.TermHistory;
import io.millrace.raft.snapshot.Snapshot;
import java.util.ArrayList;
import java.util.List;

/**
 * The core's view of the local log: which entries exist, are durable, match the leader's log and are committed, and
 * which configurations they define.
 *
 * <pre>
 * start ≤ commitIndex ≤ lastIndex
 * start ≤ verifiedIndex ≤ lastIndex
 * durableIndex ≤ lastIndex
 * </pre>
 *
 * <p>After a snapshot has replaced the log and until that is durable, a crash restores the old log.
 * {@code durableIndex} is 0 during that time, because not even the start of the new log is on disk.
 */
final class RaftLog {
    private final TermHistory terms;
    private final ConfigurationHistory configurations;
    private long commitIndex;
    /** The highest index that is on the local disk. */
    private long durableIndex;
    /** The number of times the log was truncated from the end or replaced since this object was created. */
    private long epoch;
    /** The highest index known to match the log of the current leader. On the leader, this is the last index. */
    private long verifiedIndex;

    /**
     * Creates the view of a recovered log.
     *
     * @param persisted the configurations stored in {@link HardState}
     */
    RaftLog(TermHistory terms, Configuration atStart, List<Configuration> persisted) {
        this.terms = terms;
        this.configurations = new ConfigurationHistory(atStart, persisted, terms);
        this.commitIndex = terms.start().index();
        this.verifiedIndex = commitIndex;
        this.durableIndex = terms.lastIndex();
    }

    // Queries

    TermHistory terms() {
        return terms;
    }

    ConfigurationHistory configurations() {
        return configurations;
    }

    LogPosition start() {
        return terms.start();
    }

    LogPosition last() {
        return terms.last();
    }

    long lastIndex() {
        return terms.lastIndex();
    }

    long commitIndex() {
        return commitIndex;
    }

    long durableIndex() {
        return durableIndex;
    }

    long epoch() {
        return epoch;
    }

    long verifiedIndex() {
        return verifiedIndex;
    }

    /** Returns the highest index that may be acknowledged to the leader. */
    long acknowledgedIndex() {
        return Math.min(durableIndex, verifiedIndex);
    }

    /** Returns whether all entries are committed and durable. */
    boolean isCommittedAndDurable() {
        return commitIndex == lastIndex() && durableIndex == lastIndex();
    }

    /** Returns whether this log matches a leader's log up to the given position of that log. */
    boolean matchesAt(LogPosition leaderPosition) {
        checkMatchesCommitted(leaderPosition);
        return leaderPosition.index() <= commitIndex // committed entries match, even if they have been deleted here
                || terms.contains(leaderPosition);
    }

    /**
     * Returns the highest index at which a follower's log may match this leader's, after the follower has rejected an
     * append.
     *
     * @param hint the follower's last position that may match
     * @return an index before the start of this log if no position in it can match
     */
    long lastPossibleMatch(long rejectedIndex, LogPosition hint) {
        boolean noMatch = rejectedIndex == start().index() || hint.index() < start().index();
        return noMatch
                ? start().index() - 1
                : terms.lastAtMost(hint.index(), hint.term()).index();
    }

    private void checkMatchesCommitted(LogPosition leaderPosition) {
        if (leaderPosition.index() <= commitIndex && leaderPosition.index() >= start().index()) {
            Invariant.check(
                    terms.contains(leaderPosition),
                    "committed entry %s has term %s, but a leader sent term %s",
                    leaderPosition.index(),
                    terms.termAt(leaderPosition.index()),
                    leaderPosition.term());
        }
    }

    // Appending and committing

    /** Appends an entry that this member created as the leader. */
    void appendAsLeader(Entry entry) {
        terms.append(entry);
        verifiedIndex = entry.index();
        if (entry.type() == EntryType.CONFIGURATION) {
            configurations.append(entry);
        }
    }

    /**
     * Appends a leader's entries (§3.5). Matching entries are kept, and the log is truncated from the first conflict.
     *
     * @return whether a configuration was appended, in which case the configurations must be persisted
     */
    boolean appendMissing(List<Entry> entries, Output.Builder out) {
        List<Entry> missing = new ArrayList<>();
        boolean reconfigured = false;
        for (Entry entry : entries) {
            if (entry.index() <= commitIndex) {
                checkMatchesCommitted(entry.position());
                continue;
            }
            if (entry.index() <= terms.lastIndex()) {
                if (terms.termAt(entry.index()) == entry.term()) {
                    continue;
                }
                truncateFrom(entry.index(), out);
            }
            terms.append(entry);
            missing.add(entry);
            if (entry.type() == EntryType.CONFIGURATION) {
                configurations.append(entry);
                reconfigured = true;
            }
        }
        if (!missing.isEmpty()) {
            out.append(missing);
        }
        return reconfigured;
    }

    private void truncateFrom(long index, Output.Builder out) {
        Invariant.check(
                index > commitIndex, "cannot truncate committed entry %s; the commit index is %s", index, commitIndex);
        Invariant.check(index > verifiedIndex, "the leader sent conflicting entries at index %s", index);
        terms.truncateFrom(index);
        configurations.truncateFrom(index);
        durableIndex = Math.min(durableIndex, index - 1);
        epoch++;
        out.truncateFrom(index);
    }

    /** Records that the log matches the current leader's up to this index. */
    void markVerified(long index) {
        verifiedIndex = Math.max(verifiedIndex, index);
    }

    /**
     * Resets the verified index when the leader changes. It does not stay at the commit index, because a majority may
     * have lost committed entries (docs/dev/storage.md#flush-policies). This member must then not acknowledge the
     * entries that the new leader has in their place.
     */
    void resetVerified() {
        verifiedIndex = start().index();
    }

    /** Records that the log is on disk up to this position, and returns whether the durable index advanced. */
    boolean markDurable(LogPosition position) {
        if (position.index() < start().index() && start().index() <= durableIndex) {
            // While the redo log waits for a slow fsync, the log's writer can flush the same entries in their segment,
            // and then delete that segment. The report of the redo log arrives last.
            return false;
        }
        Invariant.check(terms.contains(position), "%s is reported as durable but is not in the log", position);
        configurations.onTruncationsDurable();
        if (position.index() <= durableIndex) {
            return false;
        }
        durableIndex = position.index();
        return true;
    }

    void commitTo(long index, Output.Builder out) {
        if (index > commitIndex) {
            commitIndex = index;
            out.committed(index);
        }
    }

    /** Discards obsolete configurations, and returns whether {@link ConfigurationHistory#toPersist} has changed. */
    boolean compactConfigurations() {
        return configurations.compact(Math.min(commitIndex, durableIndex));
    }

    // Prefix truncation and snapshots

    /**
     * Returns how far the prefix may be truncated: up to the given index, but only entries that are committed and
     * durable.
     */
    long prefixTruncationLimit(long index) {
        return Math.min(index, Math.min(commitIndex, durableIndex));
    }

    /**
     * Records that the entries up to {@code newStart} have been deleted.
     *
     * @return whether the start moved; false if a later snapshot has been installed in the meantime
     */
    boolean onPrefixTruncated(LogPosition newStart) {
        if (newStart.index() <= start().index()) {
            return false;
        }
        Invariant.check(
                newStart.index() <= commitIndex,
                "the log prefix was truncated to %s, beyond the commit index",
                newStart);
        terms.truncatePrefix(newStart);
        markVerified(newStart.index());
        return true;
    }

    /**
     * Replaces the whole log with a snapshot. The log must not contain the snapshot's position. Because that position
     * is committed, the log then has no committed entries after it, and the snapshot covers everything before it.
     */
    void install(Snapshot snapshot, Output.Builder out) {
        LogPosition position = snapshot.position();
        Invariant.check(
                !matchesAt(position),
                "cannot install the snapshot at %s, because the log already matches it",
                position);
        terms.restartAt(position);
        configurations.restartAt(snapshot.configuration());
        commitIndex = position.index();
        verifiedIndex = position.index();
        durableIndex = 0;
        epoch++;
        out.install(snapshot);
    }
}
