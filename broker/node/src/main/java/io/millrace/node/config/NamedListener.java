package io.millrace.node.config;

import io.millrace.controller.metadata.Endpoint;
import io.millrace.controller.metadata.ListenerEndpoint;
import io.millrace.protocol.security.ListenerSecurity;

/**
 * The settings of one client listener in {@code millrace.listeners}.
 *
 * @param advertised the address that is published to the clients of this listener
 */
public record NamedListener(String name, HostPort address, HostPort advertised, ListenerSecurity security) {
    /** The reserved name of the listener in {@code millrace.client}. */
    public static final String DEFAULT = ListenerEndpoint.DEFAULT;

    static final String NAME_PATTERN = "[a-z][a-z0-9-]{0,31}";

    /** Returns the key of one of this listener's settings, below {@code millrace}. */
    public String key(String setting) {
        return "listeners." + name + "." + setting;
    }

    public ListenerEndpoint toEndpoint() {
        return new ListenerEndpoint(name, new Endpoint(advertised.host(), advertised.port()), security);
    }
}
