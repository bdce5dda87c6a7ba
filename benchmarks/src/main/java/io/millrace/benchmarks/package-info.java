/**
 * Benchmarks. The package {@code cluster} runs whole clusters of Millrace and comparable systems on one machine
 * ({@code bin/bench}). The package {@code micro} measures single components ({@code bin/bench micro}). The build
 * compiles both but runs neither, because the results depend on the machine and its other load.
 */
@NullMarked
package io.millrace.benchmarks;

import org.jspecify.annotations.NullMarked;
