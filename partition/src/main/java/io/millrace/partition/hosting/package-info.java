/**
 * Runs the replicas of a broker. {@code ReplicaSharding} makes each replica a sharded entity that is pinned to its
 * broker, its {@code ReplicaSupervisor} decides when it stops, and {@code Scrubber} reads the logs in the background to
 * find corruption.
 */
@NullMarked
package io.millrace.partition.hosting;

import org.jspecify.annotations.NullMarked;
