/** The copy of a primary's state other than its records into a standby (decision 078). Start at {@code StateCopier}. */
@NullMarked
package io.millrace.cli.mirror.state;

import org.jspecify.annotations.NullMarked;
