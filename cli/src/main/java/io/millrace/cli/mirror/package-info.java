/**
 * The copying of a Kafka or another Millrace, for a migration (decision 058) or a standby (decision 078). Start with
 * {@code Mirror}. {@code StandbySession} runs it for a standby, and {@code Switchover} changes the roles.
 */
@NullMarked
package io.millrace.cli.mirror;

import org.jspecify.annotations.NullMarked;
