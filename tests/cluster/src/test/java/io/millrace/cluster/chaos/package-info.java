/**
 * Chaos tests that inject random faults into real processes under load and verify the result. They are run by
 * {@code bin/chaos}.
 *
 * <pre>
 * FaultPlan       derives the schedule of faults from a seed
 * Chaos           runs the workloads below; the package combined has those of --combined
 * FaultyCluster   executes the schedule: kills, pauses, partitions and restarts brokers
 * NetworkProxy    a proxy in front of each broker, used to partition the network
 * ProxiedCluster  a cluster behind that proxy, which other tests can also use
 * Load            runs one producer per partition and records every acknowledgment
 * Audit           reads everything back and detects lost, duplicated, changed or reordered records
 * Gaps            records the periods without acknowledgments
 * Availability    finds the parts of those periods in which a majority was running and connected
 * GroupMembers    runs the consumers of one group as processes, and kills and stops them too
 * GroupAudit      checks their logs for records that were missed, reordered or redelivered after a commit
 * Transfers       requests transfers between accounts, and reads the ledger during and after the run
 * TransferWorkers runs the processes that apply them in transactions, and kills and pauses them
 * TransferAudit   checks that each transfer was applied exactly once, and that no aborted record was read
 * StoreProxy      a proxy in front of SeaweedFS, used for store outages
 * Failovers       a separate mode that repeatedly kills the leader
 * </pre>
 *
 * <p>The audits, {@code Gaps} and {@code Availability} are in the package {@code audit}.
 *
 * <p>The verdict depends only on the data that was read back. It depends on timing only with {@code --max-gap},
 * because the machine may be busy.
 */
@NullMarked
package io.millrace.cluster.chaos;

import org.jspecify.annotations.NullMarked;
