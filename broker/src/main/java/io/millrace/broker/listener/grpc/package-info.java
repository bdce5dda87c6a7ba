/**
 * The gRPC services, which are thin codecs over {@code requests}. Start with {@code GrpcServer}. The subpackage
 * {@code transport} receives the messages and enforces the limits of HTTP/2.
 *
 * <pre>
 *  transport ──▶ ClusterIdFilter ──▶ Akka gRPC's generated server ──▶ RpcTable or RecordRpcs ──▶ requests
 * </pre>
 *
 * <p>An expected failure is an {@code ApiError}, which {@code GrpcErrors} converts to a status and trailers. Any other
 * exception is a bug: the client receives an incident id, and the details are logged.
 *
 * <p>Fetched records count against {@code ResponseMemoryPool} until they have been written to the socket, or until the
 * call ends. A cancelled unary call releases that memory at once, but its operation continues until it completes or
 * times out.
 */
@NullMarked
package io.millrace.broker.listener.grpc;

import org.jspecify.annotations.NullMarked;
