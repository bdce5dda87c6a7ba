/**
 * Record filters in the Common Expression Language (CEL), for consumers, share groups and routes. Expressions are
 * untrusted: {@code RecordFilter} bounds the cost of compiling one, and {@code FilterScan} the cost of evaluating it.
 */
@NullMarked
package io.millrace.coordinator.filter;

import org.jspecify.annotations.NullMarked;
