package io.millrace.benchmarks.report;

import java.util.List;

/** The appearance of one system in the charts. */
record Series(String system, String label, String color) {
    static final List<Series> ALL = List.of(
            new Series("millrace", "Millrace", "#1f6feb"),
            new Series("millrace-kafka", "Millrace, Kafka API", "#6cb0f5"),
            new Series("kafka", "Kafka", "#e08a1e"),
            new Series("kafka-flushed", "Kafka, fsync", "#f0c388"),
            new Series("nats", "NATS", "#8c959f"),
            new Series("nats-flushed", "NATS, fsync", "#1a7f37"));
}
