/** The delays and rate limits that all parts of a broker use. Callers supply the time. */
@NullMarked
package io.millrace.common.pacing;

import org.jspecify.annotations.NullMarked;
