package io.millrace.raft.runtime;

import io.millrace.raft.log.ClosedLog;
import io.millrace.raft.log.LogCorruptedException;
import io.millrace.raft.log.LogCorruption;
import io.millrace.raft.log.SegmentedLog;
import io.millrace.raft.log.redo.RedoLog;
import io.millrace.raft.log.segment.LogIdentity;
import io.millrace.raft.log.storage.DiskSpace;
import io.millrace.raft.log.storage.Storage;
import io.millrace.raft.log.table.LogBound;
import io.millrace.raft.log.table.LossMark;
import io.millrace.raft.log.table.RowKind;
import io.millrace.raft.membership.Configuration;
import io.millrace.raft.message.HardState;
import io.millrace.raft.model.LogPosition;
import io.millrace.raft.runtime.DataLossDetector.LogState;
import io.millrace.raft.snapshot.Snapshot;
import java.io.IOException;
import java.util.function.LongSupplier;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * A member's log on the broker's disk. It quarantines a corrupted or foreign log that can be rebuilt from other
 * members. The methods of {@link LogWriter.LogLocation} run on the writer's thread. The others do not block.
 */
final class DiskLogLocation implements LogWriter.LogLocation {
    private static final Logger LOG = LoggerFactory.getLogger(DiskLogLocation.class);

    /** With fewer other members, the remaining ones do not form a quorum. */
    private static final int REBUILD_PEERS_MIN = 2;

    private static final String FOREIGN_LOG_REMEDY =
            "Stop the broker, and put this replica's own directory back. If that is lost, see docs/guides/recovery.md";

    private final RaftGroup group;
    private final RaftContext context;
    private final LongSupplier salts;
    private volatile LossMark lossMark = LossMark.NONE;

    DiskLogLocation(RaftGroup group, RaftContext context, LongSupplier salts) {
        this.salts = salts;
        this.group = group;
        this.context = context;
    }

    /** Returns the mark that the log had when it was opened. */
    LossMark lossMark() {
        return lossMark;
    }

    /**
     * Describes the member's durable state.
     *
     * @param journalEvents the sequence number of the journal's last event
     * @param log the result of {@link #open()}: an opened log or an absent one
     */
    DataLossDetector.Found describe(HardState journal, long journalEvents, LogWriter.Event log) {
        boolean journalLacksEvents = context.openLogs()
                .table()
                .map(table ->
                        table.row(RowKind.JOURNAL, group.id().persistenceId()).get())
                .filter(durable -> durable.position() > journalEvents)
                .isPresent();
        Configuration bootstrap = Configuration.bootstrap(group.bootstrapMembership());
        if (log instanceof LogWriter.Opened opened) {
            return new DataLossDetector.Found(
                    journal,
                    journalLacksEvents,
                    lossMark == LossMark.NONE ? LogState.PRESENT : LogState.INCOMPLETE,
                    opened.log().lastPosition(),
                    opened.start().map(Snapshot::configuration).orElse(bootstrap));
        }
        return new DataLossDetector.Found(
                journal, journalLacksEvents, ((LogWriter.Absent) log).found(), LogPosition.ZERO, bootstrap);
    }

    @Override
    public LogWriter.Event open() throws IOException {
        if (!enterGeneration()) {
            return new LogWriter.Failed(
                    "its log no longer has the entries that the recovery chose; run 'millrace cluster recover' again",
                    false);
        }
        Storage storage = context.disk().storageOf(group.id());
        if (!SegmentedLog.exists(storage)) {
            bound().clearSummary();
            return new LogWriter.Absent(bound().hasEntries() ? LogState.MISSING : LogState.NEVER_CREATED);
        }
        try {
            return open(storage, false);
        } catch (IOException error) {
            return onUnusable(error);
        }
    }

    private LogWriter.Event onUnusable(IOException error) throws IOException {
        boolean isForeign = error instanceof LogCorruptedException corrupted && corrupted.isForeign();
        if (error instanceof LogCorruptedException && group.otherMembers() < REBUILD_PEERS_MIN) {
            String remedy = isForeign ? FOREIGN_LOG_REMEDY : DataLossDetector.ACCEPT_LOSS_REMEDY;
            return new LogWriter.Failed("cannot open the log: " + error.getMessage() + " " + remedy, false);
        } else if (LogCorruption.find(error).isEmpty() || group.otherMembers() < REBUILD_PEERS_MIN) {
            throw error;
        }
        LOG.error(
                "{} has a {} log; quarantining it and rebuilding from the other replicas",
                group.id(),
                isForeign ? "foreign" : "corrupted",
                error);
        quarantine();
        return new LogWriter.Absent(isForeign ? LogState.FOREIGN : LogState.CORRUPTED);
    }

    /**
     * Takes over a log of an earlier generation, keeps it, or sets it aside. An empty file then records the generation,
     * because a log that is being rebuilt has only old terms too. The steps are repeated after a crash.
     *
     * @return false if the log lacks entries that the takeover needs
     */
    private boolean enterGeneration() throws IOException {
        GroupRecovery recovery = group.recovery();
        if (hasGenerationMark()) {
            return true;
        }
        long recordedTerm = bound().last().term();
        LogPosition last = lastPositionOrQuarantine();
        LogPosition kept = recovery.takeover().isPresent() ? recovery.sourceEnd() : LogPosition.ZERO;
        // A later term shows that this member has already run in this generation, and has lost only the mark or its
        // log.
        if (Math.max(recordedTerm, last.term()) <= recovery.term()) {
            if (!last.isAtLeastAsUpToDateAs(kept)) {
                return false;
            } else if (kept.index() == 0 && !recovery.isPrefixOfSource(last)) {
                LOG.warn("Setting the log of {} aside, because its partition was recovered without it", group.id());
                quarantine();
            }
            if (recovery.takeover().isPresent()) {
                takeOver(kept);
            }
        }
        lossMark = LossMark.NONE; // It is read again with the log.
        markGeneration();
        return true;
    }

    private boolean hasGenerationMark() throws IOException {
        return group.recovery().generation() == 0 || storage().list().contains(generationMark());
    }

    private void markGeneration() throws IOException {
        if (!hasGenerationMark()) {
            storage().create(generationMark()).close();
            storage().syncDirectory();
        }
    }

    private String generationMark() {
        return "generation-" + group.recovery().term();
    }

    private LogPosition lastPositionOrQuarantine() throws IOException {
        if (!SegmentedLog.exists(storage())) {
            return LogPosition.ZERO;
        }
        try (SegmentedLog log = open(storage(), false).log()) {
            return log.lastPosition();
        } catch (LogCorruptedException e) {
            LOG.error("{} has a corrupted log; quarantining it", group.id(), e);
            quarantine();
            return LogPosition.ZERO;
        }
    }

    private void takeOver(LogPosition kept) throws IOException {
        LOG.warn("{} continues after entry {} as the only voter of its recovered partition", group.id(), kept.index());
        try (SegmentedLog log = open(storage(), false).log()) {
            log.truncateFrom(kept.index() + 1);
            log.append(group.recovery().firstEntries(group.self()));
            log.sync();
        }
        clearLossMark(); // The operator has accepted that this log may be incomplete.
    }

    private Storage storage() throws IOException {
        return context.disk().storageOf(group.id());
    }

    @Override
    public LogWriter.Opened create() throws IOException {
        markGeneration();
        return open(storage(), true);
    }

    private LogWriter.Opened open(Storage storage, boolean created) throws IOException {
        // The check needs the summary. It must also precede recovery, which would adopt a foreign log.
        new ClosedLog(storage).checkIdentity(identity(), bound());
        bound().clearSummary();

        // The metadata group must not queue behind records.
        RedoLog.Handle redo = context.openLogs()
                .redoLog()
                .filter(any -> !group.id().isMetadata())
                .map(shared ->
                        shared.handle(group.id().group(), () -> context.disk().space() == DiskSpace.NORMAL))
                .orElse(null);

        SegmentedLog opened =
                SegmentedLog.openShared(storage, context.log(), group.offsets(), salts, redo, bound(), identity());
        try {
            lossMark = LossMark.read(storage);
            return new LogWriter.Opened(opened, created, opened.startSnapshot());
        } catch (IOException | RuntimeException e) {
            opened.close();
            throw e;
        }
    }

    private LogIdentity identity() {
        return context.openLogs().logIdentityOf(group.id());
    }

    private LogBound bound() {
        return context.openLogs().boundOf(group.id());
    }

    @Override
    public void deleteProducerSnapshots() throws IOException {
        group.derivedFiles().deleteAll(context.disk().storageOf(group.id()));
    }

    @Override
    public void clearLossMark() throws IOException {
        LossMark.clear(context.disk().storageOf(group.id()));
    }

    @Override
    public void quarantine() throws IOException {
        bound().clearSummary();
        context.disk().quarantine(group.id());
    }
}
