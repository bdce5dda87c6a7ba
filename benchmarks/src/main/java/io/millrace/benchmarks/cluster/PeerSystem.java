package io.millrace.benchmarks.cluster;

/** What can be measured. */
enum PeerSystem {
    MILLRACE(
            "millrace",
            ServersKind.MILLRACE,
            "as its quickstart sets it up; fsync on a majority before it acknowledges"),
    MILLRACE_UNFLUSHED(
            "millrace-unflushed",
            ServersKind.MILLRACE,
            "the same with flush.policy=os: the operating system writes to disk when it likes"),
    KAFKA("kafka", ServersKind.KAFKA, "acks=all, idempotent; the operating system writes to disk when it likes"),
    KAFKA_FLUSHED("kafka-flushed", ServersKind.KAFKA, "the same with flush.messages=1: fsync after each append"),
    NATS("nats", ServersKind.NATS, "JetStream, file storage, 3 replicas; fsync every two minutes"),
    NATS_FLUSHED(
            "nats-flushed", ServersKind.NATS_FLUSHED, "the same with sync_interval: always: fsync after each write");

    /** Which processes serve it: two systems may be two ways to use the same servers. */
    enum ServersKind {
        MILLRACE,
        KAFKA,
        NATS,
        NATS_FLUSHED
    }

    final String label;
    final ServersKind servers;
    final String durability;

    PeerSystem(String label, ServersKind servers, String durability) {
        this.label = label;
        this.servers = servers;
        this.durability = durability;
    }

    /** With the flushing that its makers chose. */
    boolean isDefault() {
        return this != MILLRACE_UNFLUSHED && this != KAFKA_FLUSHED && this != NATS_FLUSHED;
    }

    @Override
    public String toString() {
        return label;
    }
}
