/** The coordinator of the schema registry, and its clients (decision 070). */
@NullMarked
package io.millrace.coordinator.schema;

import org.jspecify.annotations.NullMarked;
