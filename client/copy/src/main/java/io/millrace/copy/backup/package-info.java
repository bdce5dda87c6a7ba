/**
 * Backups and restores (decision 055). Start with {@code BackupRun} and {@code RestoreRun}.
 */
@NullMarked
package io.millrace.copy.backup;

import org.jspecify.annotations.NullMarked;
