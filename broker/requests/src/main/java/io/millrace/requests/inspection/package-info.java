/**
 * The read-only operations that show operators the state of the cluster. Start with {@code InspectionApi}.
 */
@NullMarked
package io.millrace.requests.inspection;

import org.jspecify.annotations.NullMarked;
