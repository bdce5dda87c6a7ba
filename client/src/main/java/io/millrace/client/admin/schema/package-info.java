/** The API of the schema registry. Start with {@code SchemaAdmin}. */
@NullMarked
package io.millrace.client.admin.schema;

import org.jspecify.annotations.NullMarked;
