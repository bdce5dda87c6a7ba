package io.millrace.benchmarks.cluster;

/** The metrics that a measurement reports. */
enum Metric {
    RECORDS_PER_SECOND("acknowledged records/s"),
    SERVER_CPU("server CPU s per million records"),
    CLIENT_CPU("client CPU s per million records"),
    SERVER_CORES("server CPU, cores"),
    CLIENT_CORES("client CPU, cores"),
    HANDLED_PER_SECOND("handled messages/s"),
    RECORDS_PER_BATCH("records per batch"),
    DISK_BYTES("bytes written to the device per record"),
    DISK_FLUSHES("device flushes per record"),
    PROPOSALS("proposals per record"),
    FSYNCS("log fsyncs per record"),
    PEER_FRAMES("peer frames per record"),
    MEASURED_SECONDS("measured duration, s"),
    WRITE_CALLS("server write calls per record"),
    SERVER_RSS("RSS of the three servers, MiB"),
    P50("acknowledgement latency, p50, ms"),
    P99("acknowledgement latency, p99, ms"),
    P999("acknowledgement latency, p99.9, ms"),
    READ_WARM("records/s read, warm"),
    READ_COLD("records/s read, cold"),
    FROM_DISK("share of the cold read from disk, %"),
    END_TO_END_P50("end-to-end latency, p50, ms"),
    END_TO_END_P99("end-to-end latency, p99, ms"),
    TRANSACTIONS_PER_SECOND("committed transactions/s"),
    COMMIT_P50("commit latency, p50, ms"),
    COMMIT_P99("commit latency, p99, ms");

    final String label;

    Metric(String label) {
        this.label = label;
    }
}
