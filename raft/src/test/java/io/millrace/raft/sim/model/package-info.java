/** What a simulation runs and checks: scenarios, records, state machines and properties. */
@NullMarked
package io.millrace.raft.sim.model;

import org.jspecify.annotations.NullMarked;
