/**
 * Microbenchmarks of the code that every record passes through. Run them with {@code bin/bench micro}, which accepts
 * JMH's options ({@code -h}). For example, {@code bin/bench micro -prof gc RaftStep} also reports allocations.
 */
@NullMarked
package io.millrace.benchmarks.micro;

import org.jspecify.annotations.NullMarked;
