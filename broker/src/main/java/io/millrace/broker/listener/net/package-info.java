/**
 * Limits on inbound connections, for all of the broker's ports. Start with {@code ConnectionLimits}.
 */
@NullMarked
package io.millrace.broker.listener.net;

import org.jspecify.annotations.NullMarked;
