/**
 * Non-blocking reads of a replica's log. {@code ReplicaLog} is the interface. {@code CachedLog} implements it: recent
 * entries come from an {@code EntryCache}, and older ones are read from the files on another thread. The replicas of a
 * broker share the memory for caches and read-ahead.
 */
@NullMarked
package io.millrace.raft.log.cache;

import org.jspecify.annotations.NullMarked;
