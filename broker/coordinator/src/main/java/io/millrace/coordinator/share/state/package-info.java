/**
 * The replicated state of a share group, and the indexes that are derived from it. Only records change the stored part
 * of {@code ShareGroupState}. It checks each transition, and compares its counters every five seconds.
 *
 * <p>Collections are public so that {@code scan}, {@code lease} and {@code group} can read them. Those packages change
 * cursors and tracked messages only through the methods of {@code ShareGroupState}.
 */
@NullMarked
package io.millrace.coordinator.share.state;

import org.jspecify.annotations.NullMarked;
