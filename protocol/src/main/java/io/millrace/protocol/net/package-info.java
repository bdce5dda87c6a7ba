/**
 * Length-prefixed frames over plain TCP, used where HTTP/2 overhead would dominate: between brokers, and between a
 * broker and clients that use the native protocol ({@code MessageService.GetNativeEndpoint}).
 *
 * <p>A frame is a 4-byte big-endian length followed by that many bytes. This package does not interpret the payload.
 */
@NullMarked
package io.millrace.protocol.net;

import org.jspecify.annotations.NullMarked;
