/**
 * The consumer group state machine. It is pure: it uses no actors, clocks, files or random numbers. Start with
 * {@code GroupStateMachine}.
 *
 * <p>The state machine takes a command, the time and the topics, and returns coordinator records and a reply. Replaying
 * the records from the log rebuilds the groups. Session deadlines follow the coordinator's clock and are not logged.
 *
 * <p>The state runs ahead of the committed log, so a reply is held back until its records are committed. If they cannot
 * be committed, the state is discarded and loaded from the log again.
 */
@NullMarked
package io.millrace.coordinator.group.state;

import org.jspecify.annotations.NullMarked;
