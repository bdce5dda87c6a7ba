package io.millrace.cli.backup;

/** The failure of one attempt to capture whole transactions. A new snapshot can succeed. */
final class StaleSnapshotException extends Exception {
    private static final long serialVersionUID = 1;

    StaleSnapshotException(String message) {
        super(message);
    }
}
