/**
 * The gRPC listener, with one class for each service. Protobuf types do not leave this package. Start with
 * {@code GrpcServer}. The requests of the native protocol are also handled here, because they are protobuf messages.
 *
 * <pre>
 *  HTTP/2 ──▶ GrpcServer ──▶ FrameSizeLimiter ──▶ Akka gRPC ──▶ *GrpcService ──▶ routing.PartitionGateway
 *                                                                ├ ProduceValidator
 *                                                                └ FetchApi
 * </pre>
 *
 * <p>An expected failure is an {@code ApiError}, which only {@code GrpcErrors} converts to a status or to an error in a
 * stream. Any other exception is a bug: the client receives an incident id, and the details are logged.
 *
 * <p>Every request is bounded: its size by {@code FrameSizeLimiter}, the bytes being received by
 * {@code RequestMemoryPool}, all pending requests by the gateway, and its duration by its deadline. Fetched data counts
 * against {@code ResponseMemoryPool} until the client has read it. Akka HTTP does not report that a client has
 * cancelled a unary call, so such a call holds its resources until it completes or times out. The end of a stream is
 * seen at once.
 */
@NullMarked
package io.millrace.broker.listener.grpc;

import org.jspecify.annotations.NullMarked;
