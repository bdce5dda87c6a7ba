/**
 * The broker's side of standby clusters (docs/dev/recovery.md#standby-clusters). The copier and the switches are in
 * the CLI.
 */
@NullMarked
package io.millrace.requests.standby;

import org.jspecify.annotations.NullMarked;
