/**
 * The values that the share state machine exchanges with the rest of the broker: settings, limits, leases, effects and
 * their results. This package depends on no other package of the share coordinator.
 */
@NullMarked
package io.millrace.coordinator.share.protocol;

import org.jspecify.annotations.NullMarked;
