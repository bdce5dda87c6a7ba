/**
 * The reachability of brokers, derived from the peer connections. Start with {@code BrokerLiveness}, which any thread
 * may read. The controller also tracks here how long each broker has been down, in order to replace lost replicas.
 */
@NullMarked
package io.millrace.controller.liveness;

import org.jspecify.annotations.NullMarked;
