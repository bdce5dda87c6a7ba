/**
 * Runnable examples. Each is a main class that demonstrates one feature. Start with {@code QuickstartSample}. The
 * subpackages group the others by subject.
 */
@NullMarked
package io.millrace.samples;

import org.jspecify.annotations.NullMarked;
