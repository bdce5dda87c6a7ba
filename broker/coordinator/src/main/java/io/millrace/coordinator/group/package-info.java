/**
 * Consumer group coordinators, and the client through which the listeners reach them. Start with
 * {@code GroupCoordinator}.
 *
 * <p>The coordinator is the {@code GroupStateMachine} of package {@code state}, run by {@code coordinator.runtime}.
 *
 * <p>The hash of a group's name selects a partition of the internal topic {@code __groups}, and the leader of that
 * partition coordinates the group. The topic is created on first use. It holds coordinator records; obsolete ones are
 * truncated after a checkpoint.
 */
@NullMarked
package io.millrace.coordinator.group;

import org.jspecify.annotations.NullMarked;
