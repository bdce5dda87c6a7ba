/** The benchmark of how long clients wait after a fault ({@code bin/bench failover}). */
@NullMarked
package io.millrace.benchmarks.failover;

import org.jspecify.annotations.NullMarked;
