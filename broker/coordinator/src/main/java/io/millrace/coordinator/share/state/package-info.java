/**
 * The pure state machine of share groups. {@code ShareStateMachine} dispatches commands to a {@code ShareGroup}, which
 * decides them. Only records change its {@code ShareGroupState}. See {@code docs/design/queues.md#share-groups}.
 *
 * <h2>Where a message is</h2>
 *
 * <pre>
 *  the log ── ScanPlanner ──▶ MessageIntake ──▶ tracked ── LeaseManager ──▶ acknowledged, or a dead letter
 *                               │       ▲          │
 *                               │  LanePlanner     │ RetryLanes
 *                               ▼       │          │
 *                                 lanes ◀──────────┘
 * </pre>
 *
 * A <em>tracked</em> message is in a {@code MessageRange}, with its size, key and delivery state. A message in a
 * <em>lane</em> is only an offset, which takes about a byte. A <em>flow</em> is a priority level and a fairness key.
 *
 * <h2>How memory is divided</h2>
 *
 * The group tracks its leases, a small read-ahead of deliverable messages, and about as many that wait for a retry or
 * for their record key. All other scanned messages are in lanes. {@code MemoryBudget} has the rule for a full group.
 *
 * <h2>Which message goes next</h2>
 *
 * {@code FairScheduler} chooses every delivery: the highest level, then its least served flow, then the deliverable
 * message that this flow has tracked longest. Unless priority is strict, lower levels earn one delivery for nine of a
 * higher level, and get those first.
 * <p>If the choice is a last retry which must be delivered alone, {@code LastAttempts} says which member
 * may take it.
 *
 * <h2>One event</h2>
 *
 * A command or the result of an effect takes three steps: the group ends what is due, decides the event, and then
 * starts the effects that the new state needs. Effects follow from the state, so a new coordinator resumes them without
 * any recovery code. {@code ShareGroupState} checks each transition, and compares its counters every five seconds.
 */
@NullMarked
package io.millrace.coordinator.share.state;

import org.jspecify.annotations.NullMarked;
