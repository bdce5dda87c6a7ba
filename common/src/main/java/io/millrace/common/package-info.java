/**
 * Utilities that all layers of a broker use. They know nothing of Raft or topics.
 *
 * <pre>
 *  net            frame decoding, receive memory, event loops, and safe logging of client text
 *  dispatch       the executors that actors run on
 *  pacing         retry delays and rate limits
 *  serialization  stable manifests for rare messages and journal events
 * </pre>
 */
@NullMarked
package io.millrace.common;

import org.jspecify.annotations.NullMarked;
