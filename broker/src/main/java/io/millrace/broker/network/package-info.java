/** Limits on inbound connections, for all of the broker's ports. */
@NullMarked
package io.millrace.broker.network;

import org.jspecify.annotations.NullMarked;
