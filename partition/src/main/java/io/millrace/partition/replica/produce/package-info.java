/**
 * The write path of a partition leader. It checks produce requests against the producer state, assigns offsets, merges
 * requests into Raft proposals, and responds when they are committed. The classes with state run on the replica's
 * actor.
 */
@NullMarked
package io.millrace.partition.replica.produce;

import org.jspecify.annotations.NullMarked;
