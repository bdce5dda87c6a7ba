package io.millrace.broker.listener.grpc;

import akka.grpc.javadsl.Metadata;
import akka.http.javadsl.model.HttpRequest;
import akka.http.javadsl.model.headers.RawHeader;
import io.millrace.broker.api.request.ConnectionId;
import io.millrace.broker.api.request.RequestContext;
import java.net.InetAddress;
import java.net.InetSocketAddress;
import java.net.UnknownHostException;
import java.util.HexFormat;
import java.util.Optional;
import java.util.regex.Pattern;

/**
 * The source of a gRPC call's {@link RequestContext}. Akka gRPC passes only a request's headers to a service, so the
 * client's address travels in an internal header.
 */
final class CallContexts {
    private static final String PEER_HEADER = "millrace-peer";
    private static final Pattern TIMEOUT = Pattern.compile("[0-9]{1,8}[HMSmun]");

    private CallContexts() {}

    /** Adds the internal header, and removes any that the client sent. Every request must pass through here. */
    static HttpRequest attach(HttpRequest request, ConnectionId connection) {
        InetSocketAddress remote = connection.remoteAddress();
        String peer = HexFormat.of().formatHex(remote.getAddress().getAddress()) + " " + remote.getPort();
        return request.removeHeader(PEER_HEADER).addHeader(RawHeader.create(PEER_HEADER, peer));
    }

    static RequestContext of(Metadata call) {
        RequestContext context = RequestContext.anonymous(
                call.getText(PEER_HEADER).map(CallContexts::parsePeer).orElse(ConnectionId.UNKNOWN));
        return call.getText("grpc-timeout")
                .flatMap(CallContexts::parseMillis)
                .map(context::withTimeoutMillis)
                .orElse(context);
    }

    private static ConnectionId parsePeer(String peer) {
        int space = peer.indexOf(' ');
        try {
            InetAddress host = InetAddress.getByAddress(HexFormat.of().parseHex(peer, 0, space));
            return new ConnectionId(new InetSocketAddress(host, Integer.parseInt(peer.substring(space + 1))));
        } catch (UnknownHostException e) {
            throw new IllegalStateException("invalid internal header: " + peer, e);
        }
    }

    /** Parses a gRPC timeout, which is at most eight digits and a unit. Returns empty for anything else. */
    static Optional<Long> parseMillis(String text) {
        if (!TIMEOUT.matcher(text).matches()) {
            return Optional.empty();
        }
        long amount = Long.parseLong(text.substring(0, text.length() - 1));
        return Optional.of(
                switch (text.charAt(text.length() - 1)) {
                    case 'H' -> amount * 3_600_000;
                    case 'M' -> amount * 60_000;
                    case 'S' -> amount * 1_000;
                    case 'm' -> amount;
                    case 'u' -> amount / 1_000;
                    default -> amount / 1_000_000;
                });
    }
}
