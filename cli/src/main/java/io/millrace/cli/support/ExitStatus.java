package io.millrace.cli.support;

/** The exit statuses of all commands. */
public final class ExitStatus {
    /** The command succeeded. */
    public static final int OK = 0;

    /** The command failed, completely or in part. */
    public static final int FAILED = 1;

    /** The command line was invalid. */
    public static final int USAGE = 2;

    /** {@code schema check} has found an incompatibility. */
    public static final int INCOMPATIBLE = 3;

    private ExitStatus() {}
}
