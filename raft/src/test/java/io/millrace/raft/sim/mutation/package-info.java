/** Bugs that are planted in the production sources, to show that the simulations detect them. */
@NullMarked
package io.millrace.raft.sim.mutation;

import org.jspecify.annotations.NullMarked;
