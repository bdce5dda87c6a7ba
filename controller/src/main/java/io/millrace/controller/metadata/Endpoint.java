package io.millrace.controller.metadata;

/** The externally reachable address of a server. */
public record Endpoint(String host, int port) {
    private static final int PORT_MAX = 65_535;

    boolean isValid() {
        return !host.isBlank() && port >= 1 && port <= PORT_MAX;
    }

    @Override
    public String toString() {
        return (host.indexOf(':') >= 0 ? "[" + host + "]" : host) + ":" + port;
    }
}
