/**
 * The rules by which the members of an idle group stop, are advertised as its leader, and start again
 * (docs/design/partitions.md#passivation). They are pure, and the broker and the Raft simulator both run them.
 */
@NullMarked
package io.millrace.raft.passivation;

import org.jspecify.annotations.NullMarked;
