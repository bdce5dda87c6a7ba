/**
 * Record filters in the Common Expression Language (CEL), for consumers, share groups and routes. Expressions are
 * untrusted: {@code RecordFilter} bounds the cost of compiling one, and {@code EvaluationCost} that of running it.
 */
@NullMarked
package io.millrace.coordinator.filter;

import org.jspecify.annotations.NullMarked;
