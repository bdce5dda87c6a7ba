/**
 * The {@code millrace} command line. Start with {@code MillraceCli}, which registers the commands of the packages
 * {@code admin} and {@code records}. Each command parses its options, calls the client's public API and prints the
 * result.
 *
 * <p>For scripts, data goes to stdout and everything else to stderr. The exit status is 0 for success, 1 for failure
 * and 2 for invalid usage. Values are passed through as bytes, unless they have a schema. A
 * closed output pipe ends a command silently.
 */
@NullMarked
package io.millrace.cli;

import org.jspecify.annotations.NullMarked;
