package io.millrace.benchmarks.cluster;

import java.util.Locale;

/** The metrics that a measurement reports. */
enum Metric {
    RECORDS_PER_SECOND("acknowledged records/s", true, 0),
    SERVER_CPU("server CPU s per million records", false, 1),
    CLIENT_CPU("client CPU s per million records", false, 1),
    SERVER_CORES("server CPU, cores", false, 2),
    RECORDS_PER_BATCH("records per batch", true, 1),
    DISK_BYTES("bytes written to the device per record", false, 0),
    DISK_FLUSHES("device flushes per record", false, 3),
    PROPOSALS("proposals per record", false, 3),
    FSYNCS("log fsyncs per record", false, 3),
    PEER_FRAMES("peer frames per record", false, 3),
    MEASURED_SECONDS("measured duration, s", true, 1),
    WRITE_CALLS("server write calls per record", false, 2),
    SERVER_RSS("RSS of the three servers, MiB", false, 0),
    /**
     * A broker's memory does not grow with the data it receives, so this value falls with longer runs. Only its ratios
     * are meaningful.
     */
    SERVER_RSS_PER_RECORDS("RSS per million records of the run, MiB", false, 0),
    P50("acknowledgement latency, p50, ms", false, 2),
    P99("acknowledgement latency, p99, ms", false, 2),
    P999("acknowledgement latency, p99.9, ms", false, 2),
    SINGLE_10("10 records one at a time, ms", false, 1),
    BATCH_10("10 records in one batch, ms", false, 2),
    SINGLE_100("100 records one at a time, ms", false, 1),
    BATCH_100("100 records in one batch, ms", false, 1),
    SINGLE_1000("1,000 records one at a time, ms", false, 1),
    BATCH_1000("1,000 records in one batch, ms", false, 1),
    READ_WARM("records/s read, warm", true, 0),
    READ_COLD("records/s read, cold", true, 0),
    FROM_DISK("share of the cold read from disk, %", true, 0),
    READ_BY_ALL("records/s, all consumers together", true, 0),
    END_TO_END_P50("end-to-end latency, p50, ms", false, 2),
    END_TO_END_P99("end-to-end latency, p99, ms", false, 2),
    END_TO_END_P999("end-to-end latency, p99.9, ms", false, 2),
    PAUSE_BASELINE("longest partition pause without rebalances, ms", false, 0),
    PAUSE_RETAINED("longest pause of a retained partition during rebalances, ms", false, 0),
    PAUSE_MOVED("longest pause of a moved partition, ms", false, 0),
    REBALANCE_TIME("longest rebalance, s", false, 1),
    MOVED("partitions moved by four rebalances", false, 0),
    TRANSACTIONS_PER_SECOND("committed transactions/s", true, 0),
    COMMIT_P50("commit latency, p50, ms", false, 1),
    COMMIT_P99("commit latency, p99, ms", false, 1);

    final String label;
    final boolean moreIsBetter;
    private final int decimals;

    Metric(String label, boolean moreIsBetter, int decimals) {
        this.label = label;
        this.moreIsBetter = moreIsBetter;
        this.decimals = decimals;
    }

    String format(double value) {
        return String.format(Locale.ROOT, "%,." + decimals + "f", value);
    }
}
