/**
 * The lifecycle of a broker's partition replicas: opening, waking, stopping, repairing and deleting them
 * (docs/dev/lifecycle.md).
 *
 * <p>{@code LifecycleCore} decides. It is pure: it takes a {@code LifecycleEvent} and returns {@code LifecycleEffect}s.
 * It has one {@code ReplicaLifecycle} for each replica, whose states and transitions are listed in
 * {@code LifecycleState}, and one {@code AdmissionQueue}. The actor {@code ReplicaManager} performs the effects. The
 * rest of the broker reaches the replicas through {@code ReplicaRegistry}.
 */
@NullMarked
package io.millrace.node.lifecycle;

import org.jspecify.annotations.NullMarked;
