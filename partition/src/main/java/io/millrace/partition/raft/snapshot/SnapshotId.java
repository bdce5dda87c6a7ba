package io.millrace.partition.raft.snapshot;

import io.millrace.partition.raft.model.LogPosition;

/**
 * The identity of the snapshot that a chunk belongs to. Members that truncate their logs at the same position have
 * byte-identical snapshots, so a new leader can resume a transfer that its predecessor started.
 *
 * @param sizeBytes the size of the encoded snapshot
 * @param crc the checksum of the encoded snapshot
 */
public record SnapshotId(LogPosition position, int sizeBytes, int crc) {}
