/**
 * The engines that copy a cluster. They report to a {@code CopyListener}, and know no console or exit status.
 *
 * <p>A backup stores a checkpoint of a cluster, and a standby applies one (docs/dev/recovery.md#checkpoints), so
 * start with the package {@code checkpoint}. A standby and a mirror copy topics and records with the package
 * {@code log}, and read a Kafka with the package {@code kafka}.
 */
@NullMarked
package io.millrace.copy;

import org.jspecify.annotations.NullMarked;
