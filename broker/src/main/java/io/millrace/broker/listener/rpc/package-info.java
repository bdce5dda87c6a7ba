/** {@code RpcTable}, which binds the RPCs of the {@code .proto} files to their handlers, for gRPC and for HTTP. */
@NullMarked
package io.millrace.broker.listener.rpc;

import org.jspecify.annotations.NullMarked;
