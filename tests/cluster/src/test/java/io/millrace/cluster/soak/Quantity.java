package io.millrace.cluster.soak;

/** What the soak test measures and draws. */
enum Quantity {
    LIVE_HEAP("Live heap, MiB", 0.25),
    NATIVE_MEMORY("Memory outside the heap, MiB", 4),
    THREADS("Threads", 2),
    OPEN_FILES("Open files and sockets", 5),
    DISK("Disk space, MiB", 0.5),
    METADATA("Metadata snapshot and log, KiB", 16),
    RESTART("Restart until ready, s", 1),
    DELIVERY("Send to handler, median, ms", 2),
    ACKNOWLEDGEMENT("Send to acknowledgement, p99, ms", 50);

    final String title;

    /** The rise per quarter of a run that counts as noise, in the unit of the title. */
    final double tolerance;

    Quantity(String title, double tolerance) {
        this.title = title;
        this.tolerance = tolerance;
    }
}
