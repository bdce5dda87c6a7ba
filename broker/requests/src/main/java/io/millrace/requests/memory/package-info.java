/**
 * The memory budgets for complete requests and for responses. Partly received bytes are charged by the listeners.
 */
@NullMarked
package io.millrace.requests.memory;

import org.jspecify.annotations.NullMarked;
