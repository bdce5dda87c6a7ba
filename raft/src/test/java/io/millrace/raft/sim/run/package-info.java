/** The command and the tests that run the simulator on many seeds. */
@NullMarked
package io.millrace.raft.sim.run;

import org.jspecify.annotations.NullMarked;
