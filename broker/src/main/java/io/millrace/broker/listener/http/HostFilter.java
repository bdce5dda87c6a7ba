package io.millrace.broker.listener.http;

import akka.http.javadsl.model.Host;
import akka.http.javadsl.model.HttpHeader;
import akka.http.javadsl.model.HttpRequest;
import io.millrace.common.net.ClientText;
import io.millrace.node.config.BrokerSettings;
import io.millrace.node.config.HostPort;
import java.net.URI;
import java.net.URISyntaxException;
import java.util.Locale;
import java.util.Optional;
import java.util.Set;
import java.util.stream.Collectors;
import java.util.stream.Stream;

/**
 * The check that keeps web pages from using the HTTP port through a visitor's browser. A page can point its own DNS
 * name at the broker (DNS rebinding), and the browser then sends that name as {@code Host}. A page can also call the
 * broker's address directly, and the browser then sends the page's {@code Origin}. Immutable.
 */
final class HostFilter {
    private final Set<String> hosts;
    private final Set<String> allowedHosts;
    private final Optional<String> seedsDomain;

    HostFilter(BrokerSettings settings) {
        this.allowedHosts = settings.http().allowedHosts().stream()
                .map(HostFilter::normalize)
                .collect(Collectors.toUnmodifiableSet());
        Stream<HostPort> own = Stream.of(
                settings.http().address(),
                settings.http().advertised(),
                settings.clientListener().advertised(),
                settings.cluster().address());
        this.hosts = Stream.concat(own, settings.cluster().seeds().stream())
                .map(address -> normalize(address.host()))
                .collect(Collectors.toUnmodifiableSet());
        this.seedsDomain = settings.cluster().seedsDns().map(dns -> normalize(dns.name()));
    }

    /**
     * Checks the {@code Host} and {@code Origin} of a request.
     *
     * @throws ErrorResponses.HttpException if one of them is foreign
     */
    void check(HttpRequest request) {
        Host host = request.getUri().getHost();
        if (!host.isIPv4() && !host.isIPv6() && !isKnown(normalize(host.address()))) {
            throw new ErrorResponses.HttpException(
                    403,
                    "HOST_NOT_ALLOWED",
                    "host '" + ClientText.escape(host.address())
                            + "' is not a name of this broker; use its IP address,"
                            + " or add the name to millrace.http.allowed-hosts");
        }
        for (HttpHeader header : request.getHeaders()) {
            if (header.is("origin") && !isOwnOrigin(header.value(), request)) {
                throw new ErrorResponses.HttpException(
                        403,
                        "ORIGIN_NOT_ALLOWED",
                        "requests from web pages at '" + ClientText.escape(header.value()) + "' are not accepted");
            }
        }
    }

    private boolean isKnown(String name) {
        return name.equals("localhost")
                || hosts.contains(name)
                || allowedHosts.contains(name)
                || seedsDomain
                        .filter(domain -> name.equals(domain) || name.endsWith("." + domain))
                        .isPresent();
    }

    /** Returns whether the page came from this port, directly or through a proxy that has an allowed name. */
    private boolean isOwnOrigin(String origin, HttpRequest request) {
        try {
            URI page = new URI(origin);
            return page.getHost() != null
                    && (allowedHosts.contains(normalize(page.getHost()))
                            || request.getHeader("Host")
                                    .filter(host -> host.value().equalsIgnoreCase(page.getRawAuthority()))
                                    .isPresent());
        } catch (URISyntaxException e) {
            return false;
        }
    }

    private static String normalize(String name) {
        return (name.endsWith(".") ? name.substring(0, name.length() - 1) : name).toLowerCase(Locale.ROOT);
    }
}
