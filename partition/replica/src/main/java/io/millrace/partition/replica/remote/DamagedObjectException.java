package io.millrace.partition.replica.remote;

import java.io.IOException;

/** An object of a remote log is missing or corrupt. Unlike with other failures of a store, a retry will not help. */
public final class DamagedObjectException extends IOException {
    private static final long serialVersionUID = 1;

    public DamagedObjectException(String url, String problem) {
        super("the object " + url + " " + problem
                + ". Restore it from a copy, or delete its records with 'millrace topic trim'");
    }
}
