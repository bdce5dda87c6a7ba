/**
 * The pure state machine of share groups, with its reports and backups. {@code ShareStateMachine} dispatches commands
 * to a {@code ShareGroup}, which decides them with the packages {@code scan} and {@code lease}.
 *
 * <p>A command or the result of an effect takes three steps: the group ends what is due, decides the event, and then
 * starts the effects that the new state needs. Effects follow from the state, so a new coordinator resumes them without
 * any recovery code.
 */
@NullMarked
package io.millrace.coordinator.share.group;

import org.jspecify.annotations.NullMarked;
