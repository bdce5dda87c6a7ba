package io.millrace.requests.request;

import io.millrace.controller.metadata.ListenerEndpoint;
import java.net.InetSocketAddress;

/** The identity of a client connection. The memory limits per connection apply to all requests with an equal id. */
public record ConnectionId(InetSocketAddress remoteAddress, String listener) {
    /** The id for requests whose connection is not known. */
    public static final ConnectionId UNKNOWN = new ConnectionId(new InetSocketAddress(0));

    /** Creates the id of a connection to the default listener or the HTTP port. */
    public ConnectionId(InetSocketAddress remoteAddress) {
        this(remoteAddress, ListenerEndpoint.DEFAULT);
    }

    /** Returns the name of this connection in the memory pools. */
    public String key() {
        return remoteAddress.getHostString() + " " + remoteAddress.getPort();
    }
}
