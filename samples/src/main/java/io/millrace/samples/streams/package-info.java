/** Runnable examples of the Akka Streams connectors and of stream processing. */
@NullMarked
package io.millrace.samples.streams;

import org.jspecify.annotations.NullMarked;
