/**
 * The parts of a migration that a standby does not share: its loop, its commits of group offsets, and its cutover
 * (docs/dev/recovery.md#the-mirror). Start with {@code Mirror}.
 */
@NullMarked
package io.millrace.copy.mirror;

import org.jspecify.annotations.NullMarked;
