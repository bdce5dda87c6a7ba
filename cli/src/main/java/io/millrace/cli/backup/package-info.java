/**
 * The {@code millrace backup} commands. Their engine is in {@code io.millrace.copy.backup}.
 */
@NullMarked
package io.millrace.cli.backup;

import org.jspecify.annotations.NullMarked;
