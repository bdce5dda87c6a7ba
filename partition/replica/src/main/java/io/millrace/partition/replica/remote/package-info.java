/**
 * The replica's side of tiered storage (decision 069). {@code UploadScheduler} decides when a leader changes its remote
 * log, and {@code TieringPolicy} decides which local segments a replica deletes. Both are pure. The module
 * {@code tiering} implements {@code RemoteLog}.
 */
@NullMarked
package io.millrace.partition.replica.remote;

import org.jspecify.annotations.NullMarked;
