/**
 * The {@code millrace standby} commands and their export files. Their engines are in {@code io.millrace.copy}.
 */
@NullMarked
package io.millrace.cli.standby;

import org.jspecify.annotations.NullMarked;
