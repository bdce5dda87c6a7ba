/** Runnable examples of typed records and schemas. */
@NullMarked
package io.millrace.samples.serialization;

import org.jspecify.annotations.NullMarked;
