/**
 * The operations of the schema registry (docs/dev/coordinators.md#the-schema-registry). Start with {@code
 * SchemaApi}.
 */
@NullMarked
package io.millrace.requests.schema;

import org.jspecify.annotations.NullMarked;
