package io.millrace.raft.journal;

/** The failure of a write to the journal. All later writes fail too, until the journal is reopened. */
public final class JournalWriteException extends RuntimeException {
    private static final long serialVersionUID = 1;

    JournalWriteException(RuntimeException cause) {
        super("cannot write to the journal: " + cause.getMessage(), cause);
    }
}
