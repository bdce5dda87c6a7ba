/**
 * The write path. Start with {@code ProduceApi}. All record validation happens in {@code ProduceValidator}.
 */
@NullMarked
package io.millrace.requests.produce;

import org.jspecify.annotations.NullMarked;
