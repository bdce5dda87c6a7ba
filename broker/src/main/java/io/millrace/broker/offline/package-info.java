/**
 * The offline tools {@code millrace log} and {@code millrace recover} (docs/dev/recovery.md#disaster-recovery).
 *
 * <p>A recovery has three steps. {@code SurvivorReport} describes each surviving directory, {@code RecoveryPlan}
 * derives a plan from all reports, and {@code RecoveryExecutor} applies the plan to one directory.
 */
@NullMarked
package io.millrace.broker.offline;

import org.jspecify.annotations.NullMarked;
