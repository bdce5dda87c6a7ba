/** The types that brokers and tools share for standby clusters (decision 078). They perform no I/O. */
@NullMarked
package io.millrace.protocol.standby;

import org.jspecify.annotations.NullMarked;
