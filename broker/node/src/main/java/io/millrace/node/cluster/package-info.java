/**
 * Cluster formation (docs/dev/membership.md#cluster-identity), and the setup of the ports between brokers.
 *
 * <p>Start with {@code ClusterFormation}, which finds or bootstraps the cluster over HTTP, following the pure
 * {@code FormationRules}. The peer connections and the metadata replica then start, and the Akka cluster follows in the
 * package {@code membership}.
 */
@NullMarked
package io.millrace.node.cluster;

import org.jspecify.annotations.NullMarked;
