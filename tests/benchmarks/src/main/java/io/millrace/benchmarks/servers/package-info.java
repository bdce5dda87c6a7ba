/** Clusters of Millrace, Kafka and NATS processes for the benchmarks. Start with {@code ServerCluster}. */
@NullMarked
package io.millrace.benchmarks.servers;

import org.jspecify.annotations.NullMarked;
