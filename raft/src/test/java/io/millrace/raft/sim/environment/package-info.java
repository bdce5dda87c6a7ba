/** What simulated members run on: virtual time, a faulty network and disk, and the trace of all events. */
@NullMarked
package io.millrace.raft.sim.environment;

import org.jspecify.annotations.NullMarked;
