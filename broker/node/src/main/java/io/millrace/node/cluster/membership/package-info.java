/**
 * The Akka cluster, which follows the decisions of the metadata group (decision 061).
 *
 * <p>Start with the pure {@code MembershipRules}. {@code MembershipManager} feeds them and performs their plan. Akka's
 * membership decides only when a starting broker can host replicas, and where the controller runs.
 */
@NullMarked
package io.millrace.node.cluster.membership;

import org.jspecify.annotations.NullMarked;
