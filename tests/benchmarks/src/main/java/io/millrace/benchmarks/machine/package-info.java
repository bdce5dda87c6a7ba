/** Measurements of the machine that runs a benchmark: its hardware, its disk and the resource usage of processes. */
@NullMarked
package io.millrace.benchmarks.machine;

import org.jspecify.annotations.NullMarked;
