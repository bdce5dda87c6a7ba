/**
 * The types that brokers and tools share for standby clusters (docs/dev/recovery.md#standby-clusters). They perform
 * no I/O.
 */
@NullMarked
package io.millrace.protocol.standby;

import org.jspecify.annotations.NullMarked;
