/**
 * The reads and exactly-once writes that coordinators perform on other topics
 * (docs/dev/coordinators.md#the-internal-producer).
 *
 * <p>A coordinator's log and the target partition commit separately, so a write has three steps:
 *
 * <ol>
 *   <li>The state machine commits an intent, which fixes the records, the target and a {@code WriteId}.
 *   <li>An effect reads the records with {@code PartitionReader}, and appends them with {@code InternalProducer}.
 *   <li>The state machine commits that the write is complete.
 * </ol>
 *
 * <p>A failover before step 1 has written nothing. After it, the next coordinator repeats step 2, possibly while the
 * deposed one still performs it. The partition appends whichever batch arrives first, and acknowledges both. Whatever
 * could differ between two attempts, such as the {@code TargetRules}, must therefore be applied before step 1.
 */
@NullMarked
package io.millrace.coordinator.transfer;

import org.jspecify.annotations.NullMarked;
