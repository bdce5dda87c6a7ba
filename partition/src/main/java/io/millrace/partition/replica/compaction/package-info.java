/**
 * Log compaction (docs/dev/partitions.md#log-compaction). {@code CleaningPlan} decides what to clean, and
 * {@code LogCleaner} runs one round. Neither has a clock or a thread, so the simulator can drive them.
 * {@code ReplicaCompaction} connects them to a replica, and the broker's {@code CompactionScheduler} runs one round at
 * a time.
 */
@NullMarked
package io.millrace.partition.replica.compaction;

import org.jspecify.annotations.NullMarked;
