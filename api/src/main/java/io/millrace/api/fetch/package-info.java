/**
 * The read path: fetches, subscriptions and offset lookups. Start with {@code FetchApi}.
 */
@NullMarked
package io.millrace.api.fetch;

import org.jspecify.annotations.NullMarked;
