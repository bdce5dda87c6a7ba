/**
 * Cluster formation and membership (decisions 036 and 038).
 *
 * <p>Start with {@code ClusterFormation}, which finds or bootstraps the cluster over HTTP, following the pure
 * {@code FormationRules}. After the join, {@code CrashDetector} removes members whose process has exited. Three
 * watchdogs restart the broker in the states from which Akka Cluster does not recover by itself.
 *
 * <p>Akka membership affects only liveness. The controller and Raft manage the metadata voters.
 */
@NullMarked
package io.millrace.broker.cluster;

import org.jspecify.annotations.NullMarked;
