/**
 * Utilities that all layers of a broker use. They know nothing of Raft or topics.
 *
 * <pre>
 *  net            frame decoding, receive memory, event loops, periodic tasks, and safe logging of client text
 *  dispatch       the executors that actors run on
 *  memory         the division of the heap into budgets
 *  pacing         retry delays and rate limits
 *  serialization  stable manifests for rare messages and journal events
 *  supervision    the exit of a broker that has lost a component
 * </pre>
 */
@NullMarked
package io.millrace.common;

import org.jspecify.annotations.NullMarked;
