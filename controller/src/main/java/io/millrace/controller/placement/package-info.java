/**
 * Replica placement and reassignment planning. The code is pure: it takes the metadata and the live brokers, and
 * returns reassignments with their reasons. The {@link io.millrace.controller.Controller} calls it repeatedly and keeps
 * no planning state (docs/dev/controller.md#replica-reassignment).
 */
@NullMarked
package io.millrace.controller.placement;

import org.jspecify.annotations.NullMarked;
