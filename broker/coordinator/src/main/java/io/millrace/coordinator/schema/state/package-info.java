/** The pure state machine of the schema registry. It never parses a schema. */
@NullMarked
package io.millrace.coordinator.schema.state;

import org.jspecify.annotations.NullMarked;
