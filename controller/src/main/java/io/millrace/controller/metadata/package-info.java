/**
 * The cluster metadata (brokers, topics, security and the controller) as a replicated state machine. The code is pure,
 * which an ArchUnit test enforces.
 *
 * <pre>
 * (index, MetadataCommand) ──▶ ClusterMetadata.apply ──▶ next ClusterMetadata + MetadataResult
 * </pre>
 *
 * <p>The commands are the entries of the Raft group {@code __metadata}. Every replica applies them in the same order,
 * so {@link io.millrace.controller.metadata.ClusterMetadata#apply} must not depend on anything else, such as a clock,
 * one broker's settings or current reachability. The controller makes such decisions before it proposes, and the
 * command carries the result. Examples are replica placement ({@link io.millrace.controller.placement.Placement}) and
 * whether a broker id is in use.
 *
 * <p><b>Fencing.</b> Each command carries its proposer's controller epoch, and is rejected on apply if that is not the
 * current epoch. A new controller starts by claiming the next epoch. If two controllers run at once, at most one can
 * therefore make changes, and a delayed claim cannot depose a controller that claimed later.
 *
 * <p><b>Rejections are results.</b> A late, stale or invalid command changes only the applied index, and its proposer
 * receives the reason. Only an entry that cannot be decoded or is out of order stops a replica, because continuing
 * would make it diverge silently.
 *
 * <p><b>Changing the rules.</b> Replayed entries must get the same result as when they were written. Tighten validation
 * in the controller, not here.
 */
@NullMarked
package io.millrace.controller.metadata;

import org.jspecify.annotations.NullMarked;
