/** The values of internal reads and writes. State machines may depend on them. */
@NullMarked
package io.millrace.coordinator.transfer.model;

import org.jspecify.annotations.NullMarked;
