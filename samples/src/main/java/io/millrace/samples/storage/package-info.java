/** Runnable examples of compacted and tiered topics. */
@NullMarked
package io.millrace.samples.storage;

import org.jspecify.annotations.NullMarked;
