/** The {@code millrace demo} command, which simulates a web shop. Start with {@code Shop}. */
@NullMarked
package io.millrace.cli.demo;

import org.jspecify.annotations.NullMarked;
