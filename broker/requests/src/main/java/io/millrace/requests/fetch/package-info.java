/**
 * The read path: fetches, subscriptions and offset lookups. Start with {@code FetchApi}.
 */
@NullMarked
package io.millrace.requests.fetch;

import org.jspecify.annotations.NullMarked;
