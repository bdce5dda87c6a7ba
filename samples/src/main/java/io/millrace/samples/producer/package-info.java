/** Runnable examples of writing records: batches, callbacks, partitioning and retries. */
@NullMarked
package io.millrace.samples.producer;

import org.jspecify.annotations.NullMarked;
