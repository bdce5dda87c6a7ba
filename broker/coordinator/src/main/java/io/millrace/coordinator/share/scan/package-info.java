/**
 * The scans and rescans that turn records into tracked messages. Start with {@code ScanPlanner}.
 *
 * <p>The group tracks its leases, a small read-ahead of deliverable messages, and about as many that wait for a retry
 * or for their record key. All other scanned messages are in lanes. {@code MemoryBudget} has the rule for a full group,
 * and {@code EvictionPolicy} that for giving memory back.
 */
@NullMarked
package io.millrace.coordinator.share.scan;

import org.jspecify.annotations.NullMarked;
