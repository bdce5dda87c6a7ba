/**
 * How a broker gets into its cluster and stays there (decisions 036 and 038).
 *
 * <p>{@code ClusterFormation} finds or bootstraps the cluster over HTTP, by the pure {@code FormationRules}. After the
 * join, {@code CrashDetector} removes members whose process has exited, and {@code SplitWatch}, {@code JoinWatch} and
 * {@code SingletonWatch} restart the broker in the states from which Akka Cluster does not recover by itself.
 *
 * <p>Akka membership affects only liveness. The metadata voters are managed by the controller and by Raft.
 */
@NullMarked
package io.millrace.broker.membership;

import org.jspecify.annotations.NullMarked;
