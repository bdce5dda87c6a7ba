/** The coordinator of the schema registry, and its clients (docs/dev/coordinators.md#the-schema-registry). */
@NullMarked
package io.millrace.coordinator.schema;

import org.jspecify.annotations.NullMarked;
