package io.millrace.benchmarks.cluster;

import java.util.List;
import java.util.stream.Stream;

/**
 * A benchmark scenario. Every system runs them in this order. Latency comes first, because the disk stays busy for a
 * while after gigabytes have been written and deleted.
 */
enum Scenario {
    LATENCY("latency", Kind.LATENCY, 1_024, 1),
    CONSUMER_10("consumer-10", Kind.CONSUMER_DELIVERY, 10),
    CONSUMER_100("consumer-100", Kind.CONSUMER_DELIVERY, 100),
    CONSUMER_1000("consumer-1000", Kind.CONSUMER_DELIVERY, 1_000),
    CONSUMER_10000("consumer-10000", Kind.CONSUMER_DELIVERY, 10_000),
    CONSUMER_MAX("consumer-max", Kind.CONSUMER_DELIVERY, 0),
    QUEUE_10("queue-10", Kind.QUEUE_DELIVERY, 10),
    QUEUE_100("queue-100", Kind.QUEUE_DELIVERY, 100),
    QUEUE_200("queue-200", Kind.QUEUE_DELIVERY, 200),
    QUEUE_1000("queue-1000", Kind.QUEUE_DELIVERY, 1_000),
    QUEUE_10000("queue-10000", Kind.QUEUE_DELIVERY, 10_000),
    QUEUE_MAX("queue-max", Kind.QUEUE_DELIVERY, 0),
    QUEUE_ONE_KEY("queue-one-key", Kind.ONE_KEY, 0),
    KIB_1P("1KiB-1p", Kind.THROUGHPUT, 1_024, 1),
    KIB_12P("1KiB-12p", Kind.THROUGHPUT, 1_024, 12),
    KEYED_DELIVERY("keyed-delivery", Kind.KEYED_DELIVERY, 1_024, 100),
    KEYED_12P("keyed-12p", Kind.KEYED, 1_024, 12),
    KEYED_100P("keyed-100p", Kind.KEYED, 1_024, 100),
    KEYED_1000P("keyed-1000p", Kind.KEYED, 1_024, 1_000),
    READ_12P("read-12p", Kind.READ, 1_024, 12),
    QUEUES("queues", Kind.QUEUES, 1_024, QueueScenario.PARTITIONS),
    QUEUES_LZ4("queues-lz4", Kind.QUEUES_COMPRESSED, 1_024, QueueScenario.PARTITIONS),
    QUEUES_UNBATCHED("queues-unbatched", Kind.QUEUES_UNBATCHED, 1_024, QueueScenario.PARTITIONS),
    TRANSACTIONS("transactions", Kind.TRANSACTIONS, 1_024, TransactionScenario.PARTITIONS);

    /** A group of scenarios that is selected on the command line. */
    enum Workload {
        WRITES,
        READS,
        DELIVERY,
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
            if (this == DELIVERY) {
                return List.of(
                        SystemUnderTest.MILLRACE,
                        SystemUnderTest.MILLRACE_KAFKA,
                        SystemUnderTest.KAFKA,
                        SystemUnderTest.NATS_FLUSHED,
                        SystemUnderTest.NATS);
            } else if (this == QUEUES) {
                return List.of(
                        SystemUnderTest.MILLRACE,
                        SystemUnderTest.MILLRACE_KAFKA,
                        SystemUnderTest.KAFKA,
                        SystemUnderTest.NATS);
            }
            return Stream.of(SystemUnderTest.values())
                    .filter(system -> !system.isBaseline() && system != SystemUnderTest.NATS_FLUSHED)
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
        /** The time from a producer without linger to a consumer without a group. */
        CONSUMER_DELIVERY(Workload.DELIVERY),
        /** The same for the consumer of a queue, which acknowledges each message. */
        QUEUE_DELIVERY(Workload.DELIVERY),
        /** The same with one key for all messages. */
        ONE_KEY(Workload.DELIVERY),
        /** Maximum throughput with {@value KeyedScenarios#KEYS} keys. */
        KEYED(Workload.KEYED),
        /** {@value KeyedScenarios#DELIVERY_PER_SECOND} keyed records per second, with a consumer waiting for them. */
        KEYED_DELIVERY(Workload.KEYED),
        /**
         * One consumer without a group reads a whole topic, once from the servers' page cache ("warm") and once after
         * the cache was dropped ("cold").
         */
        READ(Workload.READS),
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

        /** Returns whether the system supports this scenario. */
        boolean supports(SystemUnderTest system) {
            if (system == SystemUnderTest.MILLRACE_GENERATED) {
                return work == Workload.WRITES || work == Workload.READS;
            }
            if (this == QUEUES) {
                // It differs only in a setting of the topic, which does not apply to acknowledgements.
                return system != SystemUnderTest.KAFKA_FLUSHED;
            }
            if (this == ONE_KEY) { // The other queues have no key order.
                return !system.usesKafkaClient() && !system.isNats();
            }
            return work == Workload.WRITES
                    || work == Workload.READS
                    || work == Workload.DELIVERY
                    || system.usesKafkaClient();
        }

        /**
         * Returns whether consecutive runs share a topic, because it takes long to create or to fill. A topic that is
         * written at full speed is never kept, because it would grow by tens of gigabytes during the warm-up.
         */
        boolean keepsTopic() {
            return this == KEYED_DELIVERY || work == Workload.QUEUES || this == READ;
        }

        List<Metric> metrics() {
            return switch (this) {
                case READY -> List.of();
                case THROUGHPUT ->
                    List.of(Metric.RECORDS_PER_SECOND, Metric.SERVER_CPU, Metric.CLIENT_CPU, Metric.SERVER_RSS);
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
                case KEYED_DELIVERY ->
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
                case CONSUMER_DELIVERY, QUEUE_DELIVERY ->
                    List.of(
                            Metric.END_TO_END_P50,
                            Metric.END_TO_END_P99,
                            Metric.HANDLED_PER_SECOND,
                            Metric.SERVER_CORES,
                            Metric.CLIENT_CORES,
                            Metric.SERVER_RSS);
                case ONE_KEY -> List.of(Metric.HANDLED_PER_SECOND, Metric.SERVER_CORES);
                case LATENCY -> List.of(Metric.P50, Metric.P99, Metric.P999, Metric.SERVER_CPU);
                case READ ->
                    List.of(
                            Metric.READ_WARM,
                            Metric.READ_COLD,
                            Metric.FROM_DISK,
                            Metric.SERVER_CPU,
                            Metric.CLIENT_CPU,
                            Metric.SERVER_RSS);
                case QUEUES, QUEUES_COMPRESSED, QUEUES_UNBATCHED ->
                    List.of(
                            Metric.RECORDS_PER_SECOND,
                            Metric.MEASURED_SECONDS,
                            Metric.SERVER_CPU,
                            Metric.CLIENT_CPU,
                            Metric.SERVER_RSS);
                case TRANSACTIONS ->
                    List.of(Metric.TRANSACTIONS_PER_SECOND, Metric.COMMIT_P50, Metric.COMMIT_P99, Metric.SERVER_CPU);
            };
        }
    }

    final String label;
    final Kind kind;
    final int recordBytes;
    final int partitions;

    /** See {@link Task#rate}. */
    final int rate;

    Scenario(String label, Kind kind, int rate) {
        this(label, kind, DeliveryScenario.MESSAGE_BYTES, DeliveryScenario.PARTITIONS, rate);
    }

    Scenario(String label, Kind kind, int recordBytes, int partitions) {
        this(label, kind, recordBytes, partitions, 0);
    }

    Scenario(String label, Kind kind, int recordBytes, int partitions, int rate) {
        this.rate = rate;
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
