/**
 * The {@code Consume} stream, on which the broker runs the consumer group protocol for a client.
 *
 * <p>{@link io.millrace.requests.consume.ConsumeSession} makes all decisions for one stream, without threads or I/O.
 * {@link io.millrace.requests.consume.ConsumeStage} connects it to the stream and sends its requests through the
 * group and fetch APIs with the caller's identity, so they are authorized and charged like the caller's own requests.
 */
@NullMarked
package io.millrace.requests.consume;

import org.jspecify.annotations.NullMarked;
