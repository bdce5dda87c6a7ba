package io.millrace.broker.security;

import io.millrace.protocol.security.Operation;
import io.millrace.protocol.security.Principal;
import io.millrace.protocol.security.Resource;
import java.net.InetSocketAddress;

/**
 * The decision whether a principal may perform an operation, in Kafka's model. It is made for every request, including
 * each read of a stream, so an implementation must be thread-safe, fast and must not block.
 */
@FunctionalInterface
public interface Authorizer {
    Authorizer ALLOW_ALL = (principal, client, operation, resource) -> true;

    /**
     * Returns whether the operation is allowed.
     *
     * @param client the remote address of the caller's connection
     */
    boolean allows(Principal principal, InetSocketAddress client, Operation operation, Resource resource);
}
