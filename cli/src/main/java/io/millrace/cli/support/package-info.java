/**
 * What all commands share: connection options, output formats and error reporting. A command gets its streams and
 * environment as a {@code Console}, so that a test can run it in its own JVM and see every byte.
 */
@NullMarked
package io.millrace.cli.support;

import org.jspecify.annotations.NullMarked;
