/**
 * The replica's side of tiered storage (docs/dev/partitions.md#tiered-storage). {@code UploadScheduler} decides when
 * a leader changes its remote log, and {@code TieringPolicy} decides which local segments a replica deletes. Both are
 * pure. The module {@code tiering} implements {@code RemoteLog}.
 */
@NullMarked
package io.millrace.partition.replica.remote;

import org.jspecify.annotations.NullMarked;
