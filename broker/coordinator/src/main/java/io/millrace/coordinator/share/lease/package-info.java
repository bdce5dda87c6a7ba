/**
 * The delivery and settlement of tracked messages. Start with {@code LeaseManager}.
 *
 * <p>{@code FairScheduler} chooses every delivery: the highest level, then its least served flow, then the deliverable
 * message that this flow has tracked longest. Unless priority is strict, lower levels earn one delivery for nine of a
 * higher level, and get those first. If the choice is a last retry which must be delivered alone, {@code LastAttempts}
 * says which member may take it.
 */
@NullMarked
package io.millrace.coordinator.share.lease;

import org.jspecify.annotations.NullMarked;
