/** Settings for the generated Akka gRPC clients, which are in {@code io.millrace.protocol.v1}. */
@NullMarked
package io.millrace.grpc;

import org.jspecify.annotations.NullMarked;
