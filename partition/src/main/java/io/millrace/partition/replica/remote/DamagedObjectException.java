package io.millrace.partition.replica.remote;

import java.io.IOException;

/** An object of a remote log is missing or corrupt. Unlike with other failures of a store, a retry will not help. */
public final class DamagedObjectException extends IOException {
    private static final long serialVersionUID = 1;

    private final String url;
    private final String problem;
    private final boolean isRepairable;

    public DamagedObjectException(String url, String problem) {
        this(url, problem, false);
    }

    private DamagedObjectException(String url, String problem, boolean isRepairable) {
        super("the object " + url + " " + problem
                + (isRepairable
                        ? ". The leader rebuilds it"
                        : ". Restore it from a copy, or delete its records with 'millrace topic trim'"));
        this.url = url;
        this.problem = problem;
        this.isRepairable = isRepairable;
    }

    public String url() {
        return url;
    }

    /** Returns what is wrong with the object, such as "is missing". */
    public String problem() {
        return problem;
    }

    /** Returns the same failure for an object that the leader is about to rebuild, so that a retry does help. */
    public DamagedObjectException asRepairable() {
        return new DamagedObjectException(url, problem, true);
    }

    public boolean isRepairable() {
        return isRepairable;
    }
}
