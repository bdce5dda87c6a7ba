/** The operations of the schema registry (decision 070). Start with {@code SchemaApi}. */
@NullMarked
package io.millrace.requests.schema;

import org.jspecify.annotations.NullMarked;
