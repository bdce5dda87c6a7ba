/** The coordinator of the schema registry, and its clients (docs/design/coordinators.md#the-schema-registry). */
@NullMarked
package io.millrace.coordinator.schema;

import org.jspecify.annotations.NullMarked;
