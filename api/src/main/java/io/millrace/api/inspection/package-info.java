/**
 * The read-only operations behind the HTTP API. Start with {@code InspectionApi}.
 */
@NullMarked
package io.millrace.api.inspection;

import org.jspecify.annotations.NullMarked;
