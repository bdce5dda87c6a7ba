package io.millrace.broker.api.request;

import java.net.InetSocketAddress;

/** The identity of a client connection. The memory limits per connection apply to all requests with an equal id. */
public record ConnectionId(InetSocketAddress remoteAddress) {
    /** The id for requests whose connection is not known. */
    public static final ConnectionId UNKNOWN = new ConnectionId(new InetSocketAddress(0));

    /** Returns the name of this connection in the memory pools. */
    public String key() {
        return remoteAddress.getHostString() + " " + remoteAddress.getPort();
    }
}
