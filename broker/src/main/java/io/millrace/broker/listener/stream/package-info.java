/**
 * The listener for the native protocol, which produces and fetches over plain TCP frames instead of HTTP/2 (decision
 * 027). Start with {@code NativeProtocolServer}.
 *
 * <p>One thread reads all connections. The requests of a connection are handled in order on a dispatcher. A response is
 * written by the thread that completes it, so responses may arrive in any order. This package only frames messages;
 * {@code listener.grpc} interprets them, and the {@code .proto} files describe the protocol.
 */
@NullMarked
package io.millrace.broker.listener.stream;

import org.jspecify.annotations.NullMarked;
