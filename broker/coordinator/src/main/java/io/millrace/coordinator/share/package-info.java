/**
 * The share coordinator, which tracks the messages of work queues. This package connects a pure state machine to the
 * coordinator runtime, and performs its effects: scanning partitions and writing dead letters. See
 * {@code docs/dev/queues.md#share-groups}.
 *
 * <h2>The packages</h2>
 *
 * Dependencies point one way. The packages {@code scan} and {@code lease} do not use each other.
 *
 * <pre>
 *  group ──▶ scan, lease ──▶ state ──▶ protocol, lane
 * </pre>
 *
 * <h2>The path of one job</h2>
 *
 * <pre>
 *  the log ── ScanPlanner ──▶ MessageIntake ──▶ tracked ── LeaseManager ──▶ acknowledged, or a dead letter
 *                               │       ▲          │
 *                               │  LanePlanner     │ RetryLanes
 *                               ▼       │          │
 *                                 lanes ◀──────────┘
 * </pre>
 *
 * <ol>
 *   <li>{@code group}: a consumer asks for messages. On its broker, {@code ReceiveStage} starts an {@code Acquisition},
 *       which sends a command, and later reads the job's payload. {@code ShareStateMachine} passes the command to its
 *       {@code ShareGroup}, which calls the other packages.
 *   <li>{@code scan}: {@code ScanPlanner} starts a scan, and {@code ShareScanner} reads the job from the log. The scan
 *       and its result are values of {@code protocol}. {@code MessageIntake} tracks the job, or puts it into a
 *       {@code lane} until {@code LanePlanner} reads it again.
 *   <li>{@code state}: the tracked job is in a {@code MessageRange} of the replicated {@code ShareGroupState}.
 *   <li>{@code lease}: {@code FairScheduler} chooses the job, and {@code LeaseManager} leases it to one of the
 *       {@code WaitingRequests}, and settles it later. If the job fails for good, {@code DeadLetterPlanner} has {@code DeadLetterWriter} write it.
 * </ol>
 *
 * <p>A <em>tracked</em> message is in memory with its size, key and delivery state. A message in a <em>lane</em> is
 * only an offset, which takes about a byte. A <em>flow</em> is a priority level and a fairness key.
 */
@NullMarked
package io.millrace.coordinator.share;

import org.jspecify.annotations.NullMarked;
