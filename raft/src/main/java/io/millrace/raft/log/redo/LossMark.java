package io.millrace.raft.log.redo;

import io.millrace.raft.log.storage.Storage;
import java.io.IOException;
import java.util.List;

/**
 * The mark that a log may lack entries that it has acknowledged, because a part of the redo log was corrupt. It is an
 * empty file in the log's directory, and stays until the member has recorded the loss in its journal.
 */
public enum LossMark {
    NONE,
    /** The member must not vote until it has caught up. It does not start if it is the only one. */
    SUSPECTED,
    /** An operator has allowed the member to start even if it is the only one. */
    ACCEPTED;

    private static final String SUSPECTED_FILE = "loss-suspected";
    private static final String ACCEPTED_FILE = "loss-accepted";

    public static LossMark read(Storage log) throws IOException {
        List<String> files = log.list();
        if (files.contains(SUSPECTED_FILE)) {
            return SUSPECTED;
        }
        return files.contains(ACCEPTED_FILE) ? ACCEPTED : NONE;
    }

    static void suspect(Storage log) throws IOException {
        if (read(log) != SUSPECTED) {
            log.create(SUSPECTED_FILE).close();
        }
        log.syncDirectory();
    }

    /** Changes the mark from {@link #SUSPECTED} to {@link #ACCEPTED}. */
    public static void accept(Storage log) throws IOException {
        log.rename(SUSPECTED_FILE, ACCEPTED_FILE);
        log.syncDirectory();
    }

    public static void clear(Storage log) throws IOException {
        log.delete(SUSPECTED_FILE);
        log.delete(ACCEPTED_FILE);
        log.syncDirectory();
    }
}
