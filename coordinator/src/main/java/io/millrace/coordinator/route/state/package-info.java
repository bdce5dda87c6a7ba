/** The pure state machine of routes, with its commands, replies, records and effects. */
@NullMarked
package io.millrace.coordinator.route.state;

import org.jspecify.annotations.NullMarked;
