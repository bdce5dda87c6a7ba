/**
 * The recovery of partitions that have permanently lost their majority, while the cluster runs
 * (docs/dev/recovery.md#recovering-a-partition). {@code RecoveryPlanner} decides, {@code LogSurveyor} reads the logs on
 * each broker, and {@code RecoveryRun} performs the steps of one request.
 */
@NullMarked
package io.millrace.requests.recovery;

import org.jspecify.annotations.NullMarked;
