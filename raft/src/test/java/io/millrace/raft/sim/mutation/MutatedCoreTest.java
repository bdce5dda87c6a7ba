package io.millrace.raft.sim.mutation;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.SoftAssertions.assertSoftly;

import io.millrace.raft.sim.ViolationSearch;
import io.millrace.raft.sim.mutation.MutatedSources.Patch;
import io.millrace.testing.Scale;
import java.io.IOException;
import java.lang.reflect.Method;
import java.util.List;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.FieldSource;

/**
 * Mutation tests for the simulator. Each mutant changes a few lines of the real core, log or state to a plausible
 * mistake, which the simulator must detect.
 */
@Tag("slow")
class MutatedCoreTest {
    private static final int STEPS = 4_000;

    /** A mutant counts as detected only within this many seeds. */
    private static final int SEEDS = 2_000;

    private static final String CORE = "io.millrace.raft.core.RaftCore";
    private static final String STATE = "io.millrace.raft.core.RaftState";
    private static final String ELECTION = "io.millrace.raft.core.Election";
    private static final String FOLLOWER = "io.millrace.raft.core.FollowerReplication";
    private static final String LEADER = "io.millrace.raft.core.LeaderReplication";
    private static final String SNAPSHOTS = "io.millrace.raft.core.SnapshotReplication";
    private static final String RAFT_LOG = "io.millrace.raft.core.RaftLog";
    private static final String LEADER_STATE = "io.millrace.raft.leader.LeaderState";
    private static final String PROGRESS = "io.millrace.raft.leader.Progress";
    private static final String QUORUM = "io.millrace.raft.membership.Quorum";
    private static final String APPENDER = "io.millrace.raft.log.SegmentAppender";
    private static final String TRUNCATION = "io.millrace.raft.log.LogTruncation";
    private static final String RECOVERY = "io.millrace.raft.log.LogRecovery";
    private static final String SNAPSHOT_BUILDER = "io.millrace.raft.log.SnapshotBuilder";
    private static final String CACHE = "io.millrace.raft.log.cache.CachedLog";
    private static final String OFFSETS = "io.millrace.raft.log.LogOffsets";

    static final List<Mutant> MUTANTS = List.of(
            Mutant.of(
                    "a member votes twice in a term",
                    ELECTION,
                    "&& (vote.isEmpty() || vote.get().equals(request.from()))",
                    ""),
            Mutant.of(
                    "a vote is not persisted",
                    STATE,
                    "persist(hardState.votingFor(candidate));",
                    "hardState = hardState.votingFor(candidate);"),
            Mutant.of(
                    "a candidate's vote for itself is not persisted",
                    STATE,
                    "persist(hardState.inTerm(hardState.term() + 1).votingFor(self));",
                    "persist(hardState.inTerm(hardState.term() + 1));"),
            Mutant.of(
                    "a vote does not depend on the candidate's log",
                    ELECTION,
                    "candidateLast.isAtLeastAsUpToDateAs(log.last())",
                    "true"),
            Mutant.of(
                            "votes of an earlier term are counted",
                            ELECTION,
                            "&& response.term() == state.term() && response.granted()",
                            "&& response.granted()")
                    .lastFoundIn(116),
            Mutant.of(
                    "half of the voters count as a majority",
                    QUORUM,
                    "count > voters.size() / 2",
                    "count >= voters.size() / 2.0"),
            Mutant.of(
                    "entries are committed by half of the voters",
                    QUORUM,
                    "values[(values.length - 1) / 2]",
                    "values[values.length / 2]"),
            Mutant.of(
                    "an entry of an earlier term is committed by counting replicas",
                    LEADER,
                    "&& log.terms().termAt(quorumIndex) == state.term()",
                    ""),
            Mutant.of(
                    "entries of a deposed leader are appended",
                    FOLLOWER,
                    "if (request.term() < state.term()) {",
                    "if (request.term() < 0) {"),
            Mutant.of(
                    "a follower acknowledges before its disk has the entries",
                    FOLLOWER,
                    "request.entries().isEmpty() || log.durableIndex() >= request.lastIndex()",
                    "true",
                    "log.acknowledgedIndex()",
                    "log.verifiedIndex()"),
            Mutant.of(
                    "a leader counts itself before its disk has the entries",
                    LEADER,
                    "(log.durableIndex())",
                    "(log.lastIndex())"),
            Mutant.of(
                    "a conflicting entry is not truncated", RAFT_LOG, "truncateFrom(entry.index(), out);", "continue;"),
            Mutant.of(
                    "a resent batch truncates a newer one",
                    RAFT_LOG,
                    "if (terms.termAt(entry.index()) == entry.term()) {",
                    "if (entry.index() < entries.get(entries.size() - 1).index() - 1000) {",
                    "check(index > verifiedIndex,",
                    "check(true,"),
            Mutant.of(
                    "a follower commits entries beyond the leader's message",
                    FOLLOWER,
                    "Math.min(request.commitIndex(), log.verifiedIndex())",
                    "Math.min(request.commitIndex(), log.lastIndex())"),
            new Mutant(
                            "the verified index is not reset when the leader changes",
                            List.of(
                                    new Patch(STATE, "log.resetVerified();", ""),
                                    new Patch(RAFT_LOG, "check(index > verifiedIndex,", "check(true,")))
                    .lastFoundIn(27),
            Mutant.of(
                    "a leader does not step down without a majority",
                    CORE,
                    "leadership.hasLostQuorum(nowMillis, state.unreachable())",
                    "leadership.hasLostQuorum(nowMillis, state.unreachable()) && nowMillis < 0"),
            Mutant.of(
                            "a heartbeat is acknowledged only when the whole log is durable",
                            FOLLOWER,
                            "request.entries().isEmpty() || log.durableIndex()",
                            "log.durableIndex()")
                    .lastFoundIn(70),
            Mutant.of(
                    "the in-flight window is unlimited",
                    PROGRESS,
                    "inflight.size() < settings.inflightMessagesMax() && inflightBytes < settings.inflightBytesMax();",
                    "true;"),
            Mutant.of(
                    "learners count for the quorum",
                    LEADER_STATE,
                    "membership.voters(), voter -> voter.equals(self)",
                    "others(membership).isEmpty() ? membership.voters() : withSelf(), voter -> voter.equals(self)",
                    "private long matchIndexOf(",
                    "private java.util.Set<NodeId> withSelf() { var all = others(membership); all.add(self);"
                            + " return all; } private long matchIndexOf("),
            // Ongaro's correction of 2015.
            Mutant.of(
                    "a leader changes the membership before an entry of its term is committed",
                    "io.millrace.raft.core.ConfChangeRules",
                    "return commitIndex >= firstIndexOfTerm;",
                    "return true;"),
            Mutant.of(
                            "a truncation is not flushed before it is reported",
                            TRUNCATION,
                            "writer.discardTail(); writer.fsync(); if (wasDurable)",
                            "writer.truncateToEnd(); if (wasDurable)")
                    .lastFoundIn(179),
            Mutant.of(
                    "a full segment is not flushed before the next one is created",
                    APPENDER,
                    "writer.truncateToEnd(); writer.fsync(); durableIndex.set(sealed",
                    "writer.truncateToEnd(); durableIndex.set(sealed"),
            Mutant.of(
                            "durable entries are truncated without an intent file",
                            TRUNCATION,
                            "boolean wasDurable = index <= appender.durableIndex();",
                            "boolean wasDurable = false;")
                    .lastFoundIn(30),
            Mutant.of(
                    "the directory is not synced after creating a segment",
                    RECOVERY,
                    "file.flush(); storage.syncDirectory(); return new SegmentWriter",
                    "file.flush(); return new SegmentWriter"),
            Mutant.of(
                            "recovery trusts the page cache after a failed fsync",
                            RECOVERY,
                            "if (provenDurable < segment.last().index()) {",
                            "if (provenDurable < 0) {")
                    .lastFoundIn(4),
            Mutant.of(
                            "recovery leaves a torn tail after the last valid frame",
                            RECOVERY,
                            "writer.discardTail(); changed = true;",
                            "changed = true;")
                    .lastFoundIn(378),
            new Mutant(
                            "a snapshot replaces a log that contains its position, dropping a committed tail",
                            List.of(
                                    new Patch(
                                            SNAPSHOTS, "if (log.matchesAt(position)) {", "if (request.offset() < 0) {"),
                                    new Patch(RAFT_LOG, "check(!matchesAt(position),", "check(true,")))
                    .lastFoundIn(65),
            new Mutant(
                    "the log prefix is truncated beyond the commit index",
                    List.of(
                            new Patch(
                                    RAFT_LOG,
                                    "return Math.min(index, Math.min(commitIndex, durableIndex));",
                                    "return durableIndex;"),
                            new Patch(RAFT_LOG, "check(newStart.index() <= commitIndex,", "check(true,"))),
            Mutant.of(
                            "a snapshot is acknowledged before it is on disk",
                            RAFT_LOG,
                            "durableIndex = 0; epoch++;",
                            "durableIndex = position.index(); epoch++;")
                    .lastFoundIn(199),
            Mutant.of(
                            "the durable index of the old log is applied to a snapshot",
                            RAFT_LOG,
                            "durableIndex = 0; epoch++;",
                            "durableIndex = Math.min(durableIndex, position.index());")
                    .lastFoundIn(65),
            Mutant.of(
                    "the configuration in a snapshot is ignored",
                    RAFT_LOG,
                    "configurations.restartAt(snapshot.configuration());",
                    ""),
            Mutant.of(
                    "a snapshot omits its last entry",
                    SNAPSHOT_BUILDER,
                    "stateMachine.apply(entry);",
                    "if (entry.index() < position.index()) { stateMachine.apply(entry); }"),
            Mutant.of(
                    "a snapshot omits the configuration of the previous snapshot",
                    SNAPSHOT_BUILDER,
                    "configuration = start.configuration();",
                    ""),
            Mutant.of(
                    "segments are deleted before their snapshot is on disk",
                    TRUNCATION,
                    "snapshots.write(snapshot); appender.publish",
                    "appender.publish"),
            Mutant.of(
                            "recovery deletes segments for a snapshot that is not durable",
                            RECOVERY,
                            "SnapshotFile.rewrite(storage, SnapshotFile.nameOf(headers.get(start).previous()));",
                            "")
                    .lastFoundIn(125),
            Mutant.of(
                    "no snapshot is sent to a follower that needs deleted entries",
                    LEADER_STATE,
                    "sendSnapshot(peer, progress, out);",
                    ""),
            Mutant.of(
                            "a lost snapshot chunk is never resent",
                            PROGRESS,
                            "snapshotPaused = nowMillis - lastActiveMillis > settings.electionTimeoutMillisMin();",
                            "")
                    .lastFoundIn(140),
            Mutant.of("unwritten entries are not pinned in the cache", CACHE, "cache.pinFrom(index + 1);", ""),
            Mutant.of(
                    "a truncation does not rewind the next offset",
                    OFFSETS,
                    "marks.getLast().index() >= fromIndex",
                    "marks.getLast().index() > fromIndex"));

    /** Reports all stale patches at once, without compiling or simulating anything. */
    @Test
    void everyPatchMatchesItsSource() {
        assertSoftly(softly ->
                MUTANTS.forEach(mutant -> softly.assertThatCode(() -> MutatedSources.patchedSources(mutant.patches()))
                        .as(mutant.name())
                        .doesNotThrowAnyException()));
    }

    static final List<Mutant> SELECTED_MUTANTS = Scale.CURRENT.sample(MUTANTS);

    @ParameterizedTest(name = "{0}")
    @FieldSource("SELECTED_MUTANTS")
    @Tag("mutants")
    void mutantIsDetected(Mutant mutant) throws IOException, ReflectiveOperationException {
        ClassLoader mutated = MutatedSources.with(mutant.patches());
        Method findViolation = mutated.loadClass(ViolationSearch.class.getName())
                .getMethod("findViolation", long.class, long.class, long.class);
        Object found = findViolation.invoke(null, mutant.likelySeed(), SEEDS, STEPS);
        System.out.printf("%s: %s%n", mutant, found);
        assertThat(found).as("the violation found within %s seeds", SEEDS).isNotNull();
    }
}
