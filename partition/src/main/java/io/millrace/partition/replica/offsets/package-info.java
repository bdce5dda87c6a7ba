/**
 * The mapping from Raft indexes to record offsets, which yields the high watermark and the log end offset. Pure.
 */
@NullMarked
package io.millrace.partition.replica.offsets;

import org.jspecify.annotations.NullMarked;
