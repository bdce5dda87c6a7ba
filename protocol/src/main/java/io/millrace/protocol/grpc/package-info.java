/** Support for the generated Akka gRPC clients. */
@NullMarked
package io.millrace.protocol.grpc;

import org.jspecify.annotations.NullMarked;
