package io.millrace.raft.log.table;

import io.millrace.raft.log.storage.Storage;
import io.millrace.raft.model.DirectoryPosition;
import io.millrace.raft.routing.MemberId;
import java.io.IOException;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.Set;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.CompletionStage;
import java.util.concurrent.ConcurrentHashMap;
import java.util.function.BooleanSupplier;
import java.util.random.RandomGenerator;

/**
 * The check by which a broker learns from its peers that its data directory has been replaced by an older copy
 * (docs/dev/storage.md#the-age-of-a-directory). Brokers announce their {@link DirectoryPosition} to each other, and
 * store what they hear. A directory is <i>outdated</i> if a peer has stored a position that is not in its history.
 *
 * <p>An outdated directory stays unchanged, and exchanges nothing with its peers, until its broker decides to
 * {@link #reset} it. A reset cannot be undone.
 *
 * <p><b>Invariants.</b> A broker announces only durable positions, so a crash never makes its directory outdated. It
 * announces them to a peer only after it has checked what that peer has stored, so it never overwrites the evidence.
 *
 * <p>Thread-safe. Only {@link #start}, {@link #saveFinding} and {@link #reset} block.
 */
public final class DirectoryAge {
    /** An old copy is not recognized after it has been started this often without meeting a peer. */
    static final int RUNS_MAX = 1_000;

    /** Two copies of a directory choose different runs, even if their clocks are behind their histories. */
    private static final int RANDOM_BITS = 20;

    /**
     * What a broker sends to a peer in each heartbeat.
     *
     * @param stored the last position that the receiver has announced to the sender
     * @param own the sender's position, or {@link DirectoryPosition#NONE} if it does not announce one yet
     */
    public record Report(DirectoryPosition stored, DirectoryPosition own) {
        /** A report that says nothing about either directory. */
        public static final Report NONE = new Report(DirectoryPosition.NONE, DirectoryPosition.NONE);
    }

    /**
     * The evidence that the directory is outdated.
     *
     * @param cause the explanation for an operator
     * @param seenRun the run that a peer has stored, or 0 if the cause is another one
     */
    public record Outdated(String cause, long seenRun) {}

    /** The step of a {@link #reset} that durably gives the directory a new id, which has never been registered. */
    public interface IdentityRenewal {
        void run() throws IOException;
    }

    private final ReplicaTable table;
    private final BooleanSupplier isRegistered;
    private final long firstRun;
    private final Optional<Outdated> savedFinding;
    private final Set<Integer> checkedPeers = ConcurrentHashMap.newKeySet();
    private final CompletableFuture<Outdated> outdated = new CompletableFuture<>();

    private DirectoryAge(ReplicaTable table, BooleanSupplier isRegistered, long firstRun) {
        this.table = table;
        this.isRegistered = isRegistered;
        this.firstRun = firstRun;
        this.savedFinding = findingIn(table);
        savedFinding.ifPresent(outdated::complete);
    }

    /**
     * Adds a run to the table's history. Its first position is announced after the table's next flush.
     *
     * @param isRegistered whether the cluster has accepted this directory. Until then, it announces no position.
     *     Otherwise a start on an unmounted disk, or a second process with this broker's id, would make the real
     *     directory outdated.
     * @param wallMillis orders this history after those of the broker's earlier directories. A clock that is behind can
     *     cause a needless reset of a new directory, but cannot hide an old copy.
     */
    public static DirectoryAge start(
            ReplicaTable table, BooleanSupplier isRegistered, long wallMillis, RandomGenerator random) {
        table.beginRun(runAfter(lastRunIn(table), wallMillis, random));
        return new DirectoryAge(table, isRegistered, keepLastRuns(table, RUNS_MAX));
    }

    /** Returns the report for a heartbeat to a peer. */
    public Report reportFor(int peer) {
        boolean announces = checkedPeers.contains(peer) && isRegistered.getAsBoolean() && !isOutdated();
        return new Report(table.positionOf(peer), announces ? table.durablePosition() : DirectoryPosition.NONE);
    }

    /** Processes the report in a peer's heartbeat. Returns whether this broker may send messages to that peer. */
    public boolean onReport(int peer, Report report) {
        if (!isInHistory(report.stored())) {
            outdated.complete(new Outdated(
                    "broker " + peer + " has seen a newer state of it, so it is probably a copy or a volume snapshot",
                    report.stored().run()));
        }
        checkedPeers.add(peer);
        table.notePosition(peer, report.own());
        return !isOutdated();
    }

    /** A position before the first run belongs to an earlier directory, whose loss the replicas have handled. */
    private boolean isInHistory(DirectoryPosition seen) {
        LowerBound reached = table.runRow(seen.run()).get();
        return seen.run() < firstRun || (reached.epoch() == seen.run() && reached.position() >= seen.count());
    }

    /** Declares the directory outdated for a reason other than a peer's report. */
    public void markOutdated(String cause) {
        outdated.complete(new Outdated(cause, 0));
    }

    /** Returns whether the broker must send nothing to its peers. */
    public boolean isOutdated() {
        return outdated.isDone();
    }

    /** Returns what an earlier run has saved with {@link #saveFinding}. If there is a finding, no replica may start. */
    public Optional<Outdated> savedFinding() {
        return savedFinding;
    }

    /**
     * Durably records that the directory is outdated, if it is. Otherwise a later run could join peers that do not know
     * that.
     */
    public void saveFinding() throws IOException {
        Outdated finding = outdated.getNow(null);
        if (finding != null) {
            table.row(RowKind.OUTDATED, finding.cause()).stageRaise(new LowerBound(finding.seenRun(), 1));
            table.flush();
        }
    }

    private static Optional<Outdated> findingIn(ReplicaTable table) {
        return table.names(RowKind.OUTDATED).stream()
                .findFirst()
                .map(cause -> new Outdated(
                        cause, table.row(RowKind.OUTDATED, cause).get().epoch()));
    }

    /** Returns a stage that may complete on an event loop. */
    public CompletionStage<Outdated> whenOutdated() {
        return outdated.minimalCompletionStage();
    }

    /**
     * Makes an outdated directory safe to start: its members keep their logs, but rejoin without a vote. Does
     * nothing unless the table has a {@linkplain #saveFinding saved finding}.
     *
     * <p>The finding is removed last, so a reset that is interrupted is repeated. The new id precedes the new history.
     * With the old id, a member whose partition is newer than the copy would take itself for a new one.
     *
     * @param table a table that no running broker uses
     * @param logs all logs in the directory, by their names
     */
    public static void reset(
            ReplicaTable table,
            int brokerId,
            Map<String, Storage> logs,
            IdentityRenewal identity,
            long wallMillis,
            RandomGenerator random)
            throws IOException {
        Outdated finding = findingIn(table).orElse(null);
        if (finding == null) {
            return;
        }
        // The journal is old too. A member's next event lowers its row again.
        LowerBound unreachable = new LowerBound(0, Long.MAX_VALUE);
        table.clearSummaries();
        for (Map.Entry<String, Storage> log : logs.entrySet()) {
            LossMark.suspect(log.getValue());
            table.row(RowKind.JOURNAL, MemberId.persistenceIdOf(log.getKey(), brokerId))
                    .stageRaise(unreachable);
        }
        table.names(RowKind.JOURNAL)
                .forEach(member -> table.row(RowKind.JOURNAL, member).stageRaise(unreachable));
        table.flush();
        identity.run();
        table.beginRun(runAfter(Math.max(lastRunIn(table), finding.seenRun()), wallMillis, random));
        keepLastRuns(table, 1);
        table.row(RowKind.OUTDATED, finding.cause()).remove();
        table.flush();
    }

    private static long runAfter(long previous, long wallMillis, RandomGenerator random) {
        return Math.max(previous, wallMillis << RANDOM_BITS) + 1 + random.nextInt(1 << RANDOM_BITS);
    }

    private static long lastRunIn(ReplicaTable table) {
        List<Long> runs = table.runs();
        return runs.isEmpty() ? 0 : runs.get(runs.size() - 1);
    }

    /** Returns the first run that remains. The oldest is removed first, so that a crash leaves no gap. */
    private static long keepLastRuns(ReplicaTable table, int count) {
        List<Long> runs = table.runs();
        int first = Math.max(0, runs.size() - count);
        runs.subList(0, first).forEach(run -> table.runRow(run).remove());
        return runs.get(first);
    }
}
