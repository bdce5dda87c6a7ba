/**
 * The files of a quickstart. Start with {@code QuickstartDirectory}. Other commands read them too, because a running
 * quickstart is their default cluster.
 */
@NullMarked
package io.millrace.cli.quickstart.state;

import org.jspecify.annotations.NullMarked;
