/** The migration of topics and group offsets from Kafka or another Millrace (decision 058). Start with {@code Mirror}. */
@NullMarked
package io.millrace.cli.mirror;

import org.jspecify.annotations.NullMarked;
