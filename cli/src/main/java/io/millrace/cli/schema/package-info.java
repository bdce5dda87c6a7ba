/** The {@code millrace schema} commands, and the use of the schema registry by other commands. */
@NullMarked
package io.millrace.cli.schema;

import org.jspecify.annotations.NullMarked;
