/**
 * What one broker knows and hosts. Nothing here knows of coordinators or of a client protocol.
 *
 * <ul>
 *   <li>{@code config}, {@code storage}: the settings, the data directory and free disk space
 *   <li>{@code cluster}: cluster formation, membership, and the clients of the controller
 *   <li>{@code replicas}: runs the replicas that the metadata assigns to this broker
 *   <li>{@code routing}: finds a partition's leader and forwards requests to it
 *   <li>{@code security}, {@code capacity}: authentication, ACLs, quotas and fair shares
 *   <li>{@code error}: the errors that clients receive
 * </ul>
 */
@NullMarked
package io.millrace.node;

import org.jspecify.annotations.NullMarked;
