/**
 * The listener for the native protocol, which produces and fetches over plain TCP frames instead of HTTP/2
 * (docs/design/requests.md#the-native-protocol). {@code native.proto} specifies the protocol. Start with
 * {@code NativeProtocol}.
 *
 * <p>The event loop only splits the input into frames. A {@code FrameQueue} hands the requests of a connection
 * to a dispatcher, which parses them and calls the API in request order. Responses return to the event loop in
 * completion order, and a {@code FrameWriter} sends them.
 */
@NullMarked
package io.millrace.broker.listener.nativeprotocol;

import org.jspecify.annotations.NullMarked;
