/**
 * The {@code millrace quickstart} command. Start with {@code QuickstartCommand}. The CLI decides what runs, and the
 * launcher ({@code bin/millrace} or {@code bin\millrace.cmd}) starts the JVMs, because it knows their options.
 */
@NullMarked
package io.millrace.cli.quickstart;

import org.jspecify.annotations.NullMarked;
