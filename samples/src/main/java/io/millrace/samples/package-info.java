/** Runnable examples. Each is a main class that demonstrates one feature. */
@NullMarked
package io.millrace.samples;

import org.jspecify.annotations.NullMarked;
