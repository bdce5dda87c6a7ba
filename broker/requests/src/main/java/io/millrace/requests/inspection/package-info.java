/**
 * The read-only operations behind the HTTP API. Start with {@code InspectionApi}.
 */
@NullMarked
package io.millrace.requests.inspection;

import org.jspecify.annotations.NullMarked;
