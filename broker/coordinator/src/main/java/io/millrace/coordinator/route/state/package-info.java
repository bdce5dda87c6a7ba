/** The pure state machine of routes, with its effects and their results. */
@NullMarked
package io.millrace.coordinator.route.state;

import org.jspecify.annotations.NullMarked;
