package io.millrace.benchmarks.cluster;

/** The systems that can be benchmarked. */
public enum SystemUnderTest {
    MILLRACE(
            "millrace",
            ClusterKind.MILLRACE,
            "Java client over gRPC, quickstart settings; fsync on a majority before it acknowledges"),
    MILLRACE_GENERATED(
            "millrace-generated",
            ClusterKind.MILLRACE,
            "the same brokers and fsync as millrace, with a generated Akka gRPC client and plain records"),
    MILLRACE_KAFKA(
            "millrace-kafka",
            ClusterKind.MILLRACE,
            "the same brokers and fsync as millrace, with the client and settings of kafka"),
    MILLRACE_SECURE(
            "millrace-secure",
            ClusterKind.MILLRACE_SECURE,
            "the same as millrace, with TLS on all ports, a password and ACLs"),
    MILLRACE_BASELINE("millrace-baseline", ClusterKind.MILLRACE_BASELINE, "the client of millrace"),
    MILLRACE_BASELINE_KAFKA("millrace-baseline-kafka", ClusterKind.MILLRACE_BASELINE, "the client of millrace-kafka"),
    MILLRACE_BASELINE_SECURE(
            "millrace-baseline-secure", ClusterKind.MILLRACE_BASELINE_SECURE, "the client of millrace-secure"),
    KAFKA("kafka", ClusterKind.KAFKA, "acks=all, idempotent; flushing is left to the operating system"),
    KAFKA_FLUSHED(
            "kafka-flushed", ClusterKind.KAFKA_FLUSHED, "the same with flush.messages=1: fsync after each append"),
    NATS("nats", ClusterKind.NATS, "JetStream, file storage, 3 replicas; fsync every two minutes"),
    NATS_FLUSHED("nats-flushed", ClusterKind.NATS_FLUSHED, "the same with sync_interval: always");

    /** The servers that a system uses. Two systems may share the same servers with different settings. */
    enum ClusterKind {
        MILLRACE,
        MILLRACE_SECURE,
        MILLRACE_BASELINE,
        MILLRACE_BASELINE_SECURE,
        KAFKA,
        /** Separate servers, because the idle partitions of a kept topic cost CPU time in Kafka. */
        KAFKA_FLUSHED,
        NATS,
        NATS_FLUSHED
    }

    final String label;
    final ClusterKind servers;
    final String durability;

    SystemUnderTest(String label, ClusterKind servers, String durability) {
        this.label = label;
        this.servers = servers;
        this.durability = durability;
    }

    /** Returns whether this is the system's default flush configuration. */
    boolean isDefault() {
        return this != KAFKA_FLUSHED && this != NATS_FLUSHED;
    }

    boolean isNats() {
        return this == NATS || this == NATS_FLUSHED;
    }

    boolean isBaseline() {
        return servers == ClusterKind.MILLRACE_BASELINE || servers == ClusterKind.MILLRACE_BASELINE_SECURE;
    }

    public boolean usesKafkaClient() {
        return this == MILLRACE_KAFKA || this == MILLRACE_BASELINE_KAFKA || this == KAFKA || this == KAFKA_FLUSHED;
    }

    @Override
    public String toString() {
        return label;
    }
}
