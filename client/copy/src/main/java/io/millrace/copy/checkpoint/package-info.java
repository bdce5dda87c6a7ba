/**
 * The checkpoints that backups and standbys share. {@code backup.proto} defines them. Start with
 * {@code CheckpointClient}.
 */
@NullMarked
package io.millrace.copy.checkpoint;

import org.jspecify.annotations.NullMarked;
