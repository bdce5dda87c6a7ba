package io.millrace.raft.log.redo;

import io.millrace.raft.log.table.LowerBound;
import io.millrace.raft.log.table.ReplicaTable;
import io.millrace.raft.log.table.RowKind;
import java.util.List;

/**
 * The replica table's record of the redo files that have been deleted. Such a file can return if the directory
 * {@code redo} is restored from a copy. Its replay would write truncated entries over their successors. File numbers
 * therefore rise across all runs, and the table stores the last deleted one. Thread-safe.
 */
final class ObsoleteFiles {
    /** The number before the first file. A file with a lower number is never taken for an obsolete one. */
    private static final long NUMBER_BASE = 1_000_000_000_000L;

    private final ReplicaTable.Row row;

    ObsoleteFiles(ReplicaTable table) {
        this.row = table.row(RowKind.OBSOLETE_REDO, "");
    }

    /** Returns the number that new files must exceed. */
    long lastNumber() {
        return Math.max(NUMBER_BASE, row.get().position());
    }

    boolean contains(String name) {
        long number = RedoFile.numberOf(name);
        return number > NUMBER_BASE && number <= lastNumber();
    }

    /** Call this when the files are durably deleted. */
    void addAll(List<String> names) {
        names.forEach(name -> row.raise(new LowerBound(0, RedoFile.numberOf(name))));
    }
}
