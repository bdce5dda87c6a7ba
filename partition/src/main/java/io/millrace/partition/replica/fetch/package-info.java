/**
 * The read path of a partition replica. It serves fetch and offset requests from committed entries, delays a fetch
 * until enough records have arrived, and delays a linearizable read until the replica has reached its read index. All
 * of it runs on the replica's actor.
 */
@NullMarked
package io.millrace.partition.replica.fetch;

import org.jspecify.annotations.NullMarked;
