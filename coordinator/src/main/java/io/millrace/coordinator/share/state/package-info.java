/**
 * The pure state machine of share groups. {@code ShareStateMachine} dispatches commands to a {@code ShareGroup}, which
 * decides them. Only records change its {@code ShareGroupState}. See {@code docs/decisions/051-share-groups.md}.
 */
@NullMarked
package io.millrace.coordinator.share.state;

import org.jspecify.annotations.NullMarked;
