/** The route coordinator on the coordinator runtime: its client, its log format and its effects (decision 050). */
@NullMarked
package io.millrace.coordinator.route;

import org.jspecify.annotations.NullMarked;
