/**
 * The broker process. This package holds only its lifecycle and wiring, and no other package of the module imports it.
 *
 * <pre>
 *  Main                        command line, exit codes, restarts
 *   └ Broker                   opens the ProcessResources, and starts the actor system
 *      └ BrokerGuardian        startup sequence: join, catch up on the metadata, register, serve
 *         ├ NodeWiring         replicas, routing, membership, controller
 *         ├ CoordinatorWiring  groups, transactions, share groups, scheduler, routes
 *         ├ ApiWiring          operations, health checks, gauges
 *         └ BrokerListeners    the client port's protocols
 * </pre>
 *
 * <p>Each wiring class is named after its module, and uses only the ones above it. The other packages of this module
 * are {@code listener}, {@code logging}, and the offline tools in {@code offline}.
 *
 * <p>The startup steps have no overall timeout; {@code /ready} reports which of them are missing. A fatal conflict,
 * such as another broker's data directory or a duplicate broker id, ends the process with a message that says what to
 * change.
 */
@NullMarked
package io.millrace.broker;

import org.jspecify.annotations.NullMarked;
