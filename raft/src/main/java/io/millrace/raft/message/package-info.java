/**
 * The interface of the Raft core, as values. {@code Input} lists every event that a member reacts to, {@code Output}
 * the actions that it asks for, and {@code Message} what members send to each other. {@code HardState} is the state
 * that must survive a restart. Pure.
 */
@NullMarked
package io.millrace.raft.message;

import org.jspecify.annotations.NullMarked;
