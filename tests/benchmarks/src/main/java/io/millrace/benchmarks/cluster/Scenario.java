package io.millrace.benchmarks.cluster;

import java.util.List;
import java.util.stream.Stream;

/**
 * A benchmark scenario. Every system runs them in this order. Latency comes first, because the disk stays busy for a
 * while after gigabytes have been written and deleted.
 */
enum Scenario {
    LATENCY("latency", Kind.LATENCY, 1_024, 1),
    BATCH("batch", Kind.BATCH, 1_024, 1),
    KIB_1P("1KiB-1p", Kind.THROUGHPUT, 1_024, 1),
    KIB_12P("1KiB-12p", Kind.THROUGHPUT, 1_024, 12),
    KIB_300P("1KiB-300p", Kind.THROUGHPUT, 1_024, 300),
    SMALL_1P("100B-1p", Kind.THROUGHPUT, 100, 1),
    SMALL_12P("100B-12p", Kind.THROUGHPUT, 100, 12),
    KEYED_DELIVERY("keyed-delivery", Kind.KEYED_DELIVERY, 1_024, 100),
    KEYED_12P("keyed-12p", Kind.KEYED, 1_024, 12),
    KEYED_SMALL("keyed-100B", Kind.KEYED, 100, 12),
    KEYED_100P("keyed-100p", Kind.KEYED, 1_024, 100),
    MOSTLY_IDLE("mostly-idle", Kind.MOSTLY_IDLE, 1_024, 1_000),
    KEYED_1000P("keyed-1000p", Kind.KEYED, 1_024, 1_000),
    READ_1P("read-1p", Kind.READ, 1_024, 1),
    READ_12P("read-12p", Kind.READ, 1_024, 12),
    FAN_OUT("fan-out", Kind.FAN_OUT, 1_024, 1),
    DELIVERY("delivery", Kind.DELIVERY, 1_024, 1),
    REBALANCE("rebalance", Kind.REBALANCE, 1_024, 12),
    QUEUES("queues", Kind.QUEUES, 1_024, QueueScenario.PARTITIONS),
    QUEUES_LZ4("queues-lz4", Kind.QUEUES_COMPRESSED, 1_024, QueueScenario.PARTITIONS),
    QUEUES_UNBATCHED("queues-unbatched", Kind.QUEUES_UNBATCHED, 1_024, QueueScenario.PARTITIONS),
    TRANSACTIONS("transactions", Kind.TRANSACTIONS, 1_024, TransactionScenario.PARTITIONS);

    /** A group of scenarios that is selected on the command line. */
    enum Workload {
        WRITES,
        READS,
        KEYED,
        QUEUES,
        TRANSACTIONS;

        List<Scenario> scenarios() {
            return Stream.of(Scenario.values())
                    .filter(scenario -> scenario.kind.work == this)
                    .toList();
        }

        /** Returns the default systems. Reads do not depend on flushing, so they omit the flush variants. */
        List<SystemUnderTest> systems() {
            if (this == QUEUES) {
                return List.of(
                        SystemUnderTest.MILLRACE,
                        SystemUnderTest.MILLRACE_KAFKA,
                        SystemUnderTest.KAFKA,
                        SystemUnderTest.NATS);
            }
            return Stream.of(SystemUnderTest.values())
                    .filter(system -> system.servers != SystemUnderTest.ClusterKind.MILLRACE_BASELINE)
                    .filter(system -> (this == TRANSACTIONS || this == KEYED)
                            ? system.usesKafkaClient()
                            : this == WRITES || system.isDefault())
                    .toList();
        }
    }

    /** The type of a scenario, which determines its metrics. */
    enum Kind {
        /** One record, which shows that the servers work. Nothing is measured. */
        READY(Workload.WRITES),
        /** Maximum throughput with lingering batches: the acknowledged rate and its cost. */
        THROUGHPUT(Workload.WRITES),
        /** {@value Driver#PACED_PER_SECOND} evenly paced records per second, without linger. */
        LATENCY(Workload.WRITES),
        /** 10, 100 and 1,000 records, sent once one at a time and once as a batch. */
        BATCH(Workload.WRITES),
        /** Maximum throughput with {@value KeyedScenarios#KEYS} keys. */
        KEYED(Workload.KEYED),
        /** {@value KeyedScenarios#DELIVERY_PER_SECOND} keyed records per second, with a consumer waiting for them. */
        KEYED_DELIVERY(Workload.KEYED),
        /** A consumer of all partitions, one of which gets {@value KeyedScenarios#IDLE_PER_SECOND} records per second. */
        MOSTLY_IDLE(Workload.KEYED),
        /**
         * One consumer without a group reads a whole topic, once from the servers' page cache ("warm") and once after
         * the cache was dropped ("cold").
         */
        READ(Workload.READS),
        /** {@value ReadScenarios#CONSUMERS} concurrent consumers each read a whole topic that is a tenth of that size. */
        FAN_OUT(Workload.READS),
        /** {@value Driver#PACED_PER_SECOND} evenly paced records per second, with a consumer waiting for them. */
        DELIVERY(Workload.READS),
        /**
         * {@value Driver#PACED_PER_SECOND} records per second, round-robin to all partitions. A group starts with three
         * members, two more join, and then two leave.
         */
        REBALANCE(Workload.READS),
        /** {@value QueueScenario#CONSUMERS} consumers share a backlog, and acknowledge each message. */
        QUEUES(Workload.QUEUES),
        /** The same with batches that LZ4 has compressed to a quarter. */
        QUEUES_COMPRESSED(Workload.QUEUES),
        /** The same with one record in each batch. */
        QUEUES_UNBATCHED(Workload.QUEUES),
        /**
         * {@value TransactionScenario#PRODUCERS} producers commit transactions of {@value TransactionScenario#RECORDS}
         * records over {@value TransactionScenario#PARTITIONS} partitions. The commit latency includes sending the
         * records, because they linger until the commit.
         */
        TRANSACTIONS(Workload.TRANSACTIONS);

        final Workload work;

        Kind(Workload work) {
            this.work = work;
        }

        /** Returns whether the system supports this scenario. JetStream has neither partitions nor consumer groups. */
        boolean supports(SystemUnderTest system) {
            if (system == SystemUnderTest.MILLRACE_GENERATED) {
                return work == Workload.WRITES || (work == Workload.READS && this != REBALANCE);
            }
            if (this == QUEUES) {
                // These two differ only in a setting of the topic, which does not apply to acknowledgements.
                return system != SystemUnderTest.KAFKA_FLUSHED && system != SystemUnderTest.MILLRACE_UNFLUSHED;
            }
            if (this == TRANSACTIONS || work == Workload.KEYED || work == Workload.QUEUES) {
                return system.usesKafkaClient();
            }
            return this != REBALANCE || !system.isNats();
        }

        /** Returns whether consecutive runs share a topic, because it takes long to create or to fill. */
        boolean keepsTopic() {
            return work == Workload.KEYED || work == Workload.QUEUES || this == READ;
        }

        List<Metric> metrics() {
            return switch (this) {
                case READY -> List.of();
                case THROUGHPUT ->
                    List.of(
                            Metric.RECORDS_PER_SECOND,
                            Metric.SERVER_CPU,
                            Metric.CLIENT_CPU,
                            Metric.SERVER_RSS,
                            Metric.SERVER_RSS_PER_RECORDS);
                case KEYED ->
                    List.of(
                            Metric.RECORDS_PER_SECOND,
                            Metric.SERVER_CPU,
                            Metric.CLIENT_CPU,
                            Metric.SERVER_RSS,
                            Metric.RECORDS_PER_BATCH,
                            Metric.PROPOSALS,
                            Metric.FSYNCS,
                            Metric.PEER_FRAMES,
                            Metric.DISK_BYTES,
                            Metric.DISK_FLUSHES,
                            Metric.WRITE_CALLS);
                case KEYED_DELIVERY, MOSTLY_IDLE ->
                    List.of(
                            Metric.END_TO_END_P50,
                            Metric.SERVER_CORES,
                            Metric.END_TO_END_P99,
                            Metric.PROPOSALS,
                            Metric.FSYNCS,
                            Metric.PEER_FRAMES,
                            Metric.DISK_BYTES,
                            Metric.DISK_FLUSHES,
                            Metric.WRITE_CALLS);
                case LATENCY -> List.of(Metric.P50, Metric.P99, Metric.P999, Metric.SERVER_CPU);
                case READ ->
                    List.of(
                            Metric.READ_WARM,
                            Metric.READ_COLD,
                            Metric.FROM_DISK,
                            Metric.SERVER_CPU,
                            Metric.CLIENT_CPU,
                            Metric.SERVER_RSS);
                case FAN_OUT -> List.of(Metric.READ_BY_ALL, Metric.SERVER_CPU, Metric.CLIENT_CPU);
                case DELIVERY ->
                    List.of(Metric.END_TO_END_P50, Metric.END_TO_END_P99, Metric.END_TO_END_P999, Metric.SERVER_CPU);
                case REBALANCE ->
                    List.of(
                            Metric.PAUSE_RETAINED,
                            Metric.PAUSE_MOVED,
                            Metric.PAUSE_BASELINE,
                            Metric.REBALANCE_TIME,
                            Metric.MOVED);
                case QUEUES, QUEUES_COMPRESSED, QUEUES_UNBATCHED ->
                    List.of(
                            Metric.RECORDS_PER_SECOND,
                            Metric.MEASURED_SECONDS,
                            Metric.SERVER_CPU,
                            Metric.CLIENT_CPU,
                            Metric.SERVER_RSS);
                case TRANSACTIONS ->
                    List.of(Metric.TRANSACTIONS_PER_SECOND, Metric.COMMIT_P50, Metric.COMMIT_P99, Metric.SERVER_CPU);
                case BATCH ->
                    List.of(
                            Metric.SINGLE_10,
                            Metric.BATCH_10,
                            Metric.SINGLE_100,
                            Metric.BATCH_100,
                            Metric.SINGLE_1000,
                            Metric.BATCH_1000);
            };
        }
    }

    final String label;
    final Kind kind;
    final int recordBytes;
    final int partitions;

    Scenario(String label, Kind kind, int recordBytes, int partitions) {
        this.label = label;
        this.kind = kind;
        this.recordBytes = recordBytes;
        this.partitions = partitions;
    }

    @Override
    public String toString() {
        return label;
    }
}
