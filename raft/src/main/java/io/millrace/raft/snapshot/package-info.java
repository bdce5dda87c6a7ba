/**
 * Snapshots, which replace the truncated prefix of a log (§5 of the Raft dissertation, docs/dev/raft.md#snapshots).
 * Pure.
 *
 * <p>A {@code StateMachine} produces the content of a {@code Snapshot}, and {@code SnapshotCodec} encodes it for the
 * disk and the network.
 */
@NullMarked
package io.millrace.raft.snapshot;

import org.jspecify.annotations.NullMarked;
