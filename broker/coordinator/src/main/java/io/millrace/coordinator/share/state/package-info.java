/**
 * The pure state machine of share groups. {@code ShareStateMachine} dispatches commands to a {@code ShareGroup}, which
 * decides them. Only records change its {@code ShareGroupState}. See {@code docs/decisions/051-share-groups.md}.
 *
 * <p>{@code ScanPlanner} finds messages, {@code LeaseManager} delivers them, and {@code DeadLetterPlanner} moves the
 * failed ones to their dead-letter topic. A command or the result of an effect takes three steps: the group ends what
 * is due, decides the event, and then starts the effects that the new state needs. Effects follow from the state, so a
 * new coordinator resumes them without any recovery code.
 */
@NullMarked
package io.millrace.coordinator.share.state;

import org.jspecify.annotations.NullMarked;
