/** Schemas and the records that use them (decision 070). Start with {@code Schemas}. Nothing here does I/O. */
@NullMarked
package io.millrace.schema;

import org.jspecify.annotations.NullMarked;
