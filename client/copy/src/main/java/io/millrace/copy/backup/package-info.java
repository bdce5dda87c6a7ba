/**
 * Backups and restores (docs/dev/recovery.md#backups). Start with {@code BackupRun} and {@code RestoreRun}.
 */
@NullMarked
package io.millrace.copy.backup;

import org.jspecify.annotations.NullMarked;
