/**
 * Schemas and the records that use them (docs/dev/coordinators.md#the-schema-registry). Start with {@code Schemas}.
 * Nothing here does I/O.
 */
@NullMarked
package io.millrace.schema;

import org.jspecify.annotations.NullMarked;
