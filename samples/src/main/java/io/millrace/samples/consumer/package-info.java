/** Runnable examples of reading records, alone and in consumer groups. */
@NullMarked
package io.millrace.samples.consumer;

import org.jspecify.annotations.NullMarked;
