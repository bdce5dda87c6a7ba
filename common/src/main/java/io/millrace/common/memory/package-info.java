/** The division of a broker's heap into budgets. */
@NullMarked
package io.millrace.common.memory;

import org.jspecify.annotations.NullMarked;
