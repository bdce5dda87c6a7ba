package io.millrace.broker.api.request;

import io.millrace.protocol.security.Principal;
import java.util.OptionalLong;

/**
 * The caller of an API operation. A listener creates one for each request or stream.
 *
 * @param timeoutMillis the caller's deadline in milliseconds from the start of the operation, or empty if it has none;
 *     {@link RequestTimeouts} applies the broker's default and limit
 */
public record RequestContext(Principal principal, ConnectionId connection, OptionalLong timeoutMillis) {

    /** Returns the context of an unauthenticated caller without a deadline. */
    public static RequestContext anonymous(ConnectionId connection) {
        return new RequestContext(Principal.ANONYMOUS, connection, OptionalLong.empty());
    }

    public RequestContext withTimeoutMillis(long millis) {
        return new RequestContext(principal, connection, OptionalLong.of(millis));
    }
}
