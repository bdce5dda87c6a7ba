/** The operations of the schema registry (decision 070). Start with {@code SchemaApi}. */
@NullMarked
package io.millrace.api.schema;

import org.jspecify.annotations.NullMarked;
