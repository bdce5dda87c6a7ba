/**
 * The load generator and its measurements, shared by {@code millrace bench} and the benchmarks. Start with
 * {@code LoadGenerator}.
 */
@NullMarked
package io.millrace.cli.load;

import org.jspecify.annotations.NullMarked;
