/** The reads and exactly-once writes that coordinators perform on other topics (decision 050). */
@NullMarked
package io.millrace.coordinator.transfer;

import org.jspecify.annotations.NullMarked;
