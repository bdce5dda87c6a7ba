/**
 * A deterministic simulator that runs whole Raft groups in one thread on virtual time, with injected faults. A single
 * seed determines each run. This page describes the structure for developers who change the simulator.
 *
 * <pre>
 * SimulateCommand, SimulationTest
 *   Simulation                  runs many seeds on several threads
 *     SimulatedCluster          runs one Scenario: the size, faults and settings derived from a seed
 *     ├─ Timeline               the event queue and only source of time; NodeClock is one machine's view of it
 *     ├─ Chaos, Clients         inject the faults of a FaultProfile; append and read values
 *     ├─ SimulatedNetwork       loses, delays, duplicates and reorders messages
 *     ├─ Machine                a clock and a MachineDisk, which runs the real RedoLog and ReplicaTable
 *     ├─ SimulatedMember        the state that survives a crash: the journal, and the log's model in SimulatedDisk
 *     │  ├─ RunningReplica      one run of a member: supplies its network, journal and threads, and feeds the checks
 *     │  ├─ MemberHarness       the real RaftMember and LogWriter, each in a SimulatedActor (a mailbox and timers)
 *     │  └─ SimulatedPartition  does what PartitionActor does, around the real LogOffsets
 *     ├─ SafetyChecks           checks every Property after every event, over the whole history
 *     ├─ History                checks that the clients' observations are linearizable
 *     └─ Trace                  the latest events, drawn by SequenceChart, and a hash of all events
 * </pre>
 *
 * <p>The subpackages hold time, network and disks ({@code environment}), scenarios and properties ({@code model}), the
 * command and the tests over many seeds ({@code run}), and bugs planted in production code ({@code mutation}).
 * {@code MemberHarness} and {@code MachineDisk} are in the packages {@code runtime} and {@code log.redo}, because the
 * classes that they run are not public.
 *
 * <p>Several groups can share machines. A {@code Broker} then hosts members of all groups, which crash and lose their
 * disks together, and {@code BrokerChaos} injects faults into whole brokers. Each group has its own {@code World}, and
 * all groups share the time and network of one {@code Environment}. {@link io.millrace.raft.sim.SimulatedBrokers}
 * exposes this mode to other modules, and the controller's {@code ClusterSimulation} uses it.
 *
 * <ul>
 *   <li>{@code bin/test SimulationTest} runs the seeds of every build.
 *   <li>{@code bin/millrace simulate --seed 42} replays one seed, such as the one named in a failure. Any change to the
 *       simulator changes what a seed means, so each bug found also needs a regression test for the faulty class.
 *   <li>{@link io.millrace.raft.sim.PlantedBugsTest} verifies that the checks detect bugs. A new check needs a new
 *       bug there. Use {@code -Dsim.bugs.all=true -Dsim.bugs.seeds=500} to count how many seeds
 *       detect each bug.
 * </ul>
 *
 * <p>To add a fault, add a {@code Fault}, a weight in {@code FaultProfile} and a case in {@code Chaos}. To add a
 * guarantee, add a {@code Property} and its check. Plant a bug in production code with a {@code Mutant}, and in a
 * model with {@code ModelBehavior}. All randomness is split from the seed's {@link java.util.SplittableRandom}. Nothing
 * may depend on identity hash codes or the iteration order of a hash set. A check must not run in the callback of a
 * future, which would swallow its failure.
 */
@org.jspecify.annotations.NullMarked
package io.millrace.raft.sim;
