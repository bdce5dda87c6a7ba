/**
 * The simulation of whole data directories (docs/dev/simulation.md#wrong-disks).
 *
 * <p>{@code DirectoryCluster}, {@code DirectoryBroker} and {@code SimulatedDirectory} run the production start of a
 * broker's storage and of its members, and have no checks of their own. {@code WrongDiskSimulation} is one application
 * of them.
 */
@NullMarked
package io.millrace.raft.sim.directory;

import org.jspecify.annotations.NullMarked;
