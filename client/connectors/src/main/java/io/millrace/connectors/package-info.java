/**
 * Millrace for Akka Streams, in the style of Alpakka Kafka. Start with {@link Consumers}, {@link Producers} and
 * {@link Committer}. {@link Transactional} processes exactly once, and the package {@code processing} adds state.
 *
 * <p>The client's consumers block, so each running source has one thread, a {@code SourceWorker}. It reads only while
 * its {@code Handoff} to the stream has demand.
 */
@NullMarked
package io.millrace.connectors;

import org.jspecify.annotations.NullMarked;
