/**
 * The broker process. This package holds only its lifecycle and wiring, and no other package of the module imports it.
 *
 * <pre>
 *  Main                      command line, exit codes, restarts
 *   └ Broker                 locks the data directory, checks the ports, starts the actor system
 *      └ BrokerGuardian      startup sequence: join, catch up on the metadata, register, serve
 *         ├ CoreServices     membership, coordinators, replicas, controller
 *         └ RequestServices  routers, health checks, metrics, listener backends
 * </pre>
 *
 * <ul>
 *   <li>{@code listener}: the gRPC, native and HTTP protocols
 *   <li>{@code api}: errors and readiness, which all listeners share
 *   <li>{@code coordinator}: consumer groups
 *   <li>{@code routing}: finds a partition's leader and forwards requests to it
 *   <li>{@code replicas}: runs the replicas that the metadata assigns to this broker
 *   <li>{@code cluster}: cluster membership, and the clients of the controller
 *   <li>{@code storage}, {@code config}: the data directory, free disk space and settings
 *   <li>{@code observability}: health checks, metrics and logging
 * </ul>
 *
 * <p>The startup steps have no overall timeout; {@code /ready} reports which of them are missing. A fatal conflict,
 * such as another broker's data directory or a duplicate broker id, ends the process with a message that says what to
 * change.
 */
@NullMarked
package io.millrace.broker;

import org.jspecify.annotations.NullMarked;
