package io.millrace.client.common;

import java.util.ArrayList;
import java.util.List;

/**
 * The address of a broker's client listener, written as {@code host:port}. An IPv6 address is enclosed in brackets.
 * Immutable.
 *
 * @param host a host name or IP address, without brackets
 * @param port the port, from 1 to 65535
 */
public record HostPort(String host, int port) {
    /** The default client port, which is the same as Kafka's. */
    public static final int DEFAULT_PORT = 9092;

    private static final int PORT_MAX = 65_535;

    /**
     * Creates a validated address.
     *
     * @param host a host name or IP address, without brackets
     * @param port the port, from 1 to 65535
     * @throws IllegalArgumentException if the host is blank or the port is out of range
     */
    public HostPort {
        if (host.isBlank()) {
            throw new IllegalArgumentException("invalid address: the host is missing before ':" + port + "'");
        }
        if (port < 1 || port > PORT_MAX) {
            throw new IllegalArgumentException("invalid port " + port + ": must be between 1 and " + PORT_MAX);
        }
    }

    /**
     * Parses {@code host}, {@code host:port} or {@code [IPv6]:port}. The port defaults to {@value #DEFAULT_PORT}.
     *
     * @param text the address to parse
     * @return the host, without brackets, and the port
     * @throws IllegalArgumentException if the text is not a valid address; the message is suitable for end users
     */
    public static HostPort parse(String text) {
        String trimmed = text.trim();
        int bracket = trimmed.lastIndexOf(']');
        int colon = trimmed.lastIndexOf(':');
        boolean hasPort = colon > bracket;
        String host = hasPort ? trimmed.substring(0, colon) : trimmed;
        if (host.startsWith("[") && host.endsWith("]")) {
            host = host.substring(1, host.length() - 1);
        } else if (host.indexOf(':') >= 0) {
            throw new IllegalArgumentException(
                    "invalid address '" + text + "': expected host:port (an IPv6 address needs brackets)");
        }
        String port = hasPort ? trimmed.substring(colon + 1) : Integer.toString(DEFAULT_PORT);
        if (!port.matches("[0-9]{1,5}")) {
            throw new IllegalArgumentException("invalid address '" + text + "': '" + port + "' is not a port number");
        }
        return new HostPort(host, Integer.parseInt(port));
    }

    /**
     * Parses a comma-separated list of addresses.
     *
     * @param text the list to parse
     * @return the addresses, in order; never empty
     * @throws IllegalArgumentException if the list is empty or an address is invalid; the message is suitable for end
     *     users
     */
    public static List<HostPort> parseList(String text) {
        List<HostPort> addresses = new ArrayList<>();
        for (String part : text.split(",", -1)) {
            if (!part.isBlank()) {
                addresses.add(parse(part));
            }
        }
        if (addresses.isEmpty()) {
            throw new IllegalArgumentException(
                    "no broker address in '" + text + "': expected host:port[,host:port...]");
        }
        return List.copyOf(addresses);
    }

    @Override
    public String toString() {
        return format(host, port);
    }

    /**
     * Formats an address without validating it.
     *
     * @param host a host name or IP address, without brackets
     * @param port the port number
     * @return {@code host:port}, with an IPv6 address in brackets
     */
    public static String format(String host, int port) {
        return (host.indexOf(':') >= 0 ? "[" + host + "]" : host) + ":" + port;
    }
}
