/**
 * Benchmarks. The package {@code cluster} runs whole clusters of Millrace and comparable systems on one machine
 * ({@code bin/bench}), and {@code failover} injects faults into them. The build compiles the benchmarks but does not
 * run them, because the results depend on the machine and its other load.
 */
@NullMarked
package io.millrace.benchmarks;

import org.jspecify.annotations.NullMarked;
