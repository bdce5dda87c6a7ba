/** Benchmarks of one feature of Millrace, in runs that alternate with those of a baseline. */
@NullMarked
package io.millrace.benchmarks.paired;

import org.jspecify.annotations.NullMarked;
