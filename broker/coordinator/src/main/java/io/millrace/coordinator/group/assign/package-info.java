/**
 * The strategies that assign a group's partitions to its members. They are pure and deterministic. Start with
 * {@code Assignor}.
 *
 * <p>An assignor computes only the target assignment. The package {@code state} moves partitions between members so
 * that no partition ever has two owners.
 */
@NullMarked
package io.millrace.coordinator.group.assign;

import org.jspecify.annotations.NullMarked;
