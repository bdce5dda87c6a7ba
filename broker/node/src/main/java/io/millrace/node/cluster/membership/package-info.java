/**
 * The Akka cluster, which follows the decisions of the metadata group (docs/dev/membership.md#akka-membership).
 *
 * <p>Start with the pure {@code MembershipRules}. {@code MembershipManager} feeds them and performs their plan. Akka's
 * membership decides only when a starting broker can host replicas, and where the controller runs.
 *
 * <p>Terms: to <i>down</i> a member is Akka's term for removing it without its cooperation. A <i>generation</i> is one
 * Akka cluster, which its first member, the <i>seed</i>, starts by joining itself. A <i>sponsor</i> is the member
 * through which another broker joins. A <i>detached</i> broker was downed or could not join. It forms an Akka cluster
 * of its own and keeps serving its partitions, but cannot host the controller. Akka never readmits an actor system, so
 * a detached broker must restart in order to rejoin.
 */
@NullMarked
package io.millrace.node.cluster.membership;

import org.jspecify.annotations.NullMarked;
