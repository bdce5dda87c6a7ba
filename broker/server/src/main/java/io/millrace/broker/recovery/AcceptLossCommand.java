package io.millrace.broker.recovery;

import io.millrace.node.storage.DataDirectory;
import io.millrace.raft.log.LogCorruptedException;
import io.millrace.raft.log.redo.LossMark;
import io.millrace.raft.log.storage.FileStorage;
import io.millrace.raft.log.storage.Storage;
import java.io.IOException;
import java.io.PrintStream;
import java.nio.file.Path;
import java.util.concurrent.Callable;
import picocli.CommandLine.Command;
import picocli.CommandLine.Parameters;

/** The command {@code millrace log accept-loss}. */
@Command(
        name = "accept-loss",
        description = "After a corrupt redo log, let the partitions that have no other replica start although they may"
                + " lack their last records. New records can get the offsets of the lost ones. Other replicas still"
                + " catch up from their leaders.")
final class AcceptLossCommand implements Callable<Integer> {
    private final PrintStream out;

    @SuppressWarnings("NullAway.Init") // Set by picocli.
    @Parameters(paramLabel = "DIR", description = "The data directory of a stopped broker.")
    private Path directory;

    AcceptLossCommand(PrintStream out) {
        this.out = out;
    }

    @Override
    public Integer call() throws IOException {
        int accepted = 0;
        try (DataDirectory data = DataDirectory.openForRecovery(directory)) {
            for (Path replica : OfflineLog.replicasIn(data.replicas())) {
                Storage storage = FileStorage.in(replica);
                if (LossMark.read(storage) == LossMark.SUSPECTED) {
                    out.println(replica.getFileName() + ": " + truncateIfDamaged(replica, storage));
                    LossMark.accept(storage);
                    accepted++;
                }
            }
        }
        out.println(accepted == 0 ? "No log is affected by a corrupt redo log." : "Start the broker now.");
        return 0;
    }

    /** A lost group leaves a hole in a log if later groups were replayed. */
    private static String truncateIfDamaged(Path replica, Storage storage) throws IOException {
        try {
            OfflineLog.open(replica).close();
            return "intact, but it may lack its last records";
        } catch (LogCorruptedException damage) {
            OfflineLog.truncateAt(storage, damage);
            storage.syncDirectory();
            return "truncated at byte " + damage.position() + " of " + damage.file();
        }
    }
}
