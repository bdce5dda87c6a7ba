package io.millrace.node.config;

import java.net.InetAddress;
import java.net.URI;
import java.net.URISyntaxException;
import java.net.UnknownHostException;
import java.util.Optional;

/**
 * A network address.
 *
 * @param host a host name or an IP address; an IPv6 address has no brackets
 */
public record HostPort(String host, int port) {
    /** Returns the host as it appears in a URI, which is also the form that Akka needs: IPv6 in brackets. */
    public static String uriHost(String host) {
        return host.indexOf(':') >= 0 && !host.startsWith("[") ? "[" + host + "]" : host;
    }

    /**
     * Parses a host name (RFC 1123) or an IP address, without a DNS lookup. Akka and gRPC put hosts into URIs, so they
     * cannot use anything else, even if DNS resolves it.
     *
     * @return the host without brackets, or empty if it is not valid
     */
    static Optional<String> parseHost(String text) {
        String host = uriHost(text);
        try {
            // java.net.URI accepts an IPv6 zone ("%eth0"), but Akka HTTP does not.
            boolean valid = host.indexOf('%') < 0 && host.equals(new URI("//" + host).getHost());
            return valid ? Optional.of(host.replaceAll("^\\[|\\]$", "")) : Optional.empty();
        } catch (URISyntaxException e) {
            return Optional.empty();
        }
    }

    /** Whether the host stands for all local addresses. A client cannot connect to such an address. */
    static boolean isWildcard(String host) {
        try {
            return host.indexOf(':') < 0
                    ? host.equals("0.0.0.0")
                    : InetAddress.getByName(uriHost(host)).isAnyLocalAddress();
        } catch (UnknownHostException e) {
            return false;
        }
    }

    /** Whether one process cannot listen on both addresses. Host names are compared as text, without a DNS lookup. */
    boolean overlaps(HostPort other) {
        return port == other.port && (host.equals(other.host) || isWildcard(host) || isWildcard(other.host));
    }

    @Override
    public String toString() {
        return uriHost(host) + ":" + port;
    }
}
