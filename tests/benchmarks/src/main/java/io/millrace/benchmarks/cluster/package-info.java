/**
 * Side-by-side benchmarks of several systems. For each system, {@code BenchMain} starts three server processes
 * ({@code ServerCluster}) and one client process ({@code DriverMain}). They all run until the end, so that JIT-compiled
 * code stays warm. The systems then take turns running the same workload ({@code Scenario}), while the others are
 * paused with SIGSTOP. NATS is left idle instead.
 *
 * <p>These measures keep the comparison fair:
 *
 * <ul>
 *   <li>Ratios are computed between adjacent runs of the same repetition, and the order of the systems changes between
 *       repetitions.
 *   <li>Before any measurement, each system has led on each of its servers, with records of each size.
 *   <li>Each run has its own topic, except that the runs of a delivery, read or queue scenario share one. A run
 *       starts when the servers are idle and after a {@code sync}, so that it does not pay for earlier work.
 *   <li>One thread produces the same values in the same loop ({@code Load}), with each system's own Java client.
 *   <li>Latency is measured from the time at which a record was scheduled to be sent.
 *   <li>Read throughput is measured from before the consumer is created. Consumers are not in a group, so none waits
 *       for an assignment. "Cold" means that the operating system was told to drop the servers' files from its cache
 *       ({@code POSIX_FADV_DONTNEED}), and the bytes then read from disk are reported too. The host cache of a virtual
 *       disk is not dropped.
 * </ul>
 */
@NullMarked
package io.millrace.benchmarks.cluster;

import org.jspecify.annotations.NullMarked;
