package io.millrace.controller.metadata;

import io.millrace.protocol.security.ListenerSecurity;

/** The advertised address of one of a broker's named client listeners. */
public record ListenerEndpoint(String name, Endpoint address, ListenerSecurity securityProtocol) {
    /** The name of the listener on {@code millrace.client.port}, which every broker has. */
    public static final String DEFAULT = "default";
}
