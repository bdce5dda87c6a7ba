/** The {@code millrace backup} commands (decision 055). Start with {@code BackupRun} and {@code RestoreRun}. */
@NullMarked
package io.millrace.cli.backup;

import org.jspecify.annotations.NullMarked;
