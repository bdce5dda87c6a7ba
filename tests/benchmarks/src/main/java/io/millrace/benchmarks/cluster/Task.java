package io.millrace.benchmarks.cluster;

import java.util.List;

/**
 * A task for a driver, sent as one line of JSON to its standard input.
 *
 * @param topic the topic to create, use and delete
 * @param keepTopic whether the topic stays until a task names another one
 * @param kind the type of scenario
 * @param rate the messages per second of a {@link DeliveryScenario}, or 0 for as many as possible
 * @param warmUpSeconds the warm-up before the measurement
 * @param seconds the duration of the measurement; ignored by scenarios with a fixed number of records
 * @param megabytes the size of the values to read
 * @param serverPids the process ids of the measured servers
 * @param directory the data directory of the measured servers
 */
record Task(
        String topic,
        boolean keepTopic,
        Scenario.Kind kind,
        int recordBytes,
        int partitions,
        int rate,
        int warmUpSeconds,
        int seconds,
        int megabytes,
        List<Long> serverPids,
        String directory) {
    Task {
        serverPids = List.copyOf(serverPids);
    }
}
