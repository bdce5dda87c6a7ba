/** The benchmarks of how long clients wait after a fault ({@code FailoverMain}) or a start ({@code StartupMain}). */
@NullMarked
package io.millrace.benchmarks.failover;

import org.jspecify.annotations.NullMarked;
