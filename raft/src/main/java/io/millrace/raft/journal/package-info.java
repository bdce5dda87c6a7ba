/**
 * The Akka Persistence journal for the hard state of every replica: term, vote, incarnation and configurations. It
 * stores nothing else.
 *
 * <p>Like Akka's own journal it uses LevelDB, but one fsync covers all pending writes (docs/dev/raft.md#hard-state).
 * Start reading at {@code GroupCommitJournal}.
 */
@NullMarked
package io.millrace.raft.journal;

import org.jspecify.annotations.NullMarked;
