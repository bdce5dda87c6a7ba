/**
 * The configuration of the broker's log output, as plain text or JSON lines. Start with {@code Logging}.
 */
@NullMarked
package io.millrace.broker.logging;

import org.jspecify.annotations.NullMarked;
