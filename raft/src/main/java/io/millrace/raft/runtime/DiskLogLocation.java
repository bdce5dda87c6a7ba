package io.millrace.raft.runtime;

import io.millrace.raft.log.LogCorruptedException;
import io.millrace.raft.log.LogCorruption;
import io.millrace.raft.log.SegmentedLog;
import io.millrace.raft.log.redo.RedoLog;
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
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * A member's log on the broker's disk. It quarantines a corrupted log that can be rebuilt from other members. The
 * methods of {@link LogWriter.LogLocation} run on the writer's thread. The others do not block.
 */
final class DiskLogLocation implements LogWriter.LogLocation {
    private static final Logger LOG = LoggerFactory.getLogger(DiskLogLocation.class);

    /** With fewer other members, the remaining ones do not form a quorum. */
    private static final int REBUILD_PEERS_MIN = 2;

    private final RaftGroup group;
    private final RaftContext context;
    private volatile LossMark lossMark = LossMark.NONE;

    DiskLogLocation(RaftGroup group, RaftContext context) {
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
        bound().clearSummary();
        Storage storage = context.disk().storageOf(group.id());
        if (!SegmentedLog.exists(storage)) {
            return new LogWriter.Absent(bound().hasEntries() ? LogState.MISSING : LogState.NEVER_CREATED);
        }
        try {
            return open(storage, false);
        } catch (IOException error) {
            if (error instanceof LogCorruptedException && group.otherMembers() < REBUILD_PEERS_MIN) {
                return new LogWriter.Failed(
                        "cannot open the log: " + error.getMessage() + " " + DataLossDetector.ACCEPT_LOSS_REMEDY,
                        false);
            } else if (LogCorruption.find(error).isEmpty() || group.otherMembers() < REBUILD_PEERS_MIN) {
                throw error;
            }
            LOG.error(
                    "{} has a corrupted log; quarantining it and rebuilding from the other replicas",
                    group.id(),
                    error);
            quarantine();
            return new LogWriter.Absent(LogState.CORRUPTED);
        }
    }

    @Override
    public LogWriter.Opened create() throws IOException {
        return open(context.disk().storageOf(group.id()), true);
    }

    private LogWriter.Opened open(Storage storage, boolean created) throws IOException {
        // The metadata group must not queue behind records.
        RedoLog.Handle redo = context.openLogs()
                .redoLog()
                .filter(any -> !group.id().isMetadata())
                .map(shared ->
                        shared.handle(group.id().group(), () -> context.disk().space() == DiskSpace.NORMAL))
                .orElse(null);

        SegmentedLog opened = SegmentedLog.openShared(storage, context.log(), group.offsets(), redo, bound());
        try {
            lossMark = LossMark.read(storage);
            return new LogWriter.Opened(opened, created, opened.startSnapshot());
        } catch (IOException | RuntimeException e) {
            opened.close();
            throw e;
        }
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
        context.disk().quarantine(group.id());
    }
}
