/**
 * The detection of a broker that responds to its peers but makes no progress
 * (docs/dev/storage.md#hung-and-full-disks). {@code ProgressMonitor} measures, and {@code WithdrawalRules} decides.
 */
@NullMarked
package io.millrace.node.cluster.progress;

import org.jspecify.annotations.NullMarked;
