package io.millrace.broker.listener.http;

import akka.Done;
import akka.NotUsed;
import akka.actor.typed.ActorSystem;
import akka.http.javadsl.Http;
import akka.http.javadsl.model.HttpRequest;
import akka.http.javadsl.model.HttpResponse;
import akka.http.javadsl.settings.ServerSettings;
import akka.io.Inet;
import akka.stream.KillSwitches;
import akka.stream.SharedKillSwitch;
import akka.stream.TLSClosing;
import akka.stream.TLSProtocol.SessionBytes;
import akka.stream.TLSProtocol.SslTlsInbound;
import akka.stream.TLSProtocol.SslTlsOutbound;
import akka.stream.javadsl.BidiFlow;
import akka.stream.javadsl.Flow;
import akka.stream.javadsl.Keep;
import akka.stream.javadsl.Sink;
import akka.stream.javadsl.TLS;
import akka.stream.javadsl.TLSPlacebo;
import akka.stream.javadsl.Tcp;
import akka.util.ByteString;
import io.millrace.common.supervision.ComponentFailure;
import io.millrace.node.config.HostPort;
import io.millrace.node.security.tls.BrokerTls;
import java.net.InetSocketAddress;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.Optional;
import java.util.concurrent.CompletionStage;
import java.util.function.Consumer;
import java.util.function.Function;

/**
 * The layers of the HTTP port below Akka HTTP: TCP, optional TLS, and the {@link RequestNormalizer}.
 *
 * <p>Akka HTTP's own HTTPS server does not close a connection until its handshake has finished, so stalled handshakes
 * could occupy all connections of the port. Here, a connection's kill switch also acts below TLS.
 *
 * @param handlers creates the handler of a connection from its kill switch
 * @param idleTimeout closes a connection without any traffic, also after its handler has ended
 * @param onClosed called when a socket has closed. That can be long after the end of its handler, because Akka's TLS
 *     stage waits for the client's close_notify.
 */
record HttpTransport(
        ActorSystem<?> system,
        Optional<BrokerTls> tls,
        Function<SharedKillSwitch, Flow<HttpRequest, HttpResponse, NotUsed>> handlers,
        Duration idleTimeout,
        Consumer<SharedKillSwitch> onClosed) {

    /** Opens the port. If it later stops accepting connections, the broker exits. */
    CompletionStage<InetSocketAddress> bind(HostPort address) {
        ServerSettings settings = ServerSettings.create(system.classicSystem());
        List<Inet.SocketOption> options = new ArrayList<>();
        settings.getSocketOptions().forEach(options::add);
        var listener = Tcp.get(system)
                .bind(address.host(), address.port(), settings.getBacklog(), options, false, Optional.of(idleTimeout))
                .mapAsyncUnordered(settings.getMaxConnections(), connection -> serve(connection, settings))
                .toMat(Sink.ignore(), Keep.both())
                .run(system);
        return listener.first().thenApply(binding -> {
            var _ = listener.second()
                    .whenComplete((done, cause) -> new ComponentFailure("the HTTP listener", cause).escalate(system));
            return binding.localAddress();
        });
    }

    /** Returns a stage that completes normally when the connection has ended. */
    private CompletionStage<Done> serve(Tcp.IncomingConnection connection, ServerSettings settings) {
        SharedKillSwitch killSwitch = KillSwitches.shared("http-connection");
        Flow<ByteString, ByteString, CompletionStage<Done>> socket = Flow.of(ByteString.class)
                .via(killSwitch.flow())
                .via(connection.flow())
                .via(killSwitch.flow())
                .watchTermination(Keep.right());
        return Http.get(system)
                .serverLayer(settings, Optional.of(connection.remoteAddress()))
                .atop(normalizing(settings))
                .atop(tls.map(HttpTransport::encrypting).orElseGet(TLSPlacebo::getInstance))
                .join(socket, Keep.right())
                .join(handlers.apply(killSwitch))
                .run(system)
                .exceptionally(failure -> Done.getInstance())
                .whenComplete((done, _) -> onClosed.accept(killSwitch));
    }

    private static BidiFlow<SslTlsOutbound, SslTlsOutbound, SessionBytes, SslTlsInbound, NotUsed> normalizing(
            ServerSettings settings) {
        var normalizer = new RequestNormalizer(settings.getParserSettings().getMaxHeaderCount());
        return BidiFlow.fromFlows(
                Flow.of(SslTlsOutbound.class),
                Flow.of(SessionBytes.class)
                        .mapConcat(received -> normalizer.normalize(received.bytes()).stream()
                                .<SslTlsInbound>map(piece -> new SessionBytes(received.session(), piece))
                                .toList()));
    }

    private static BidiFlow<SslTlsOutbound, ByteString, ByteString, SessionBytes, NotUsed> encrypting(BrokerTls tls) {
        return BidiFlow.fromFlows(
                        Flow.of(SslTlsOutbound.class),
                        Flow.of(SslTlsInbound.class).collectType(SessionBytes.class))
                .atop(TLS.create(tls::newServerEngine, TLSClosing.eagerClose()))
                .atop(PlaintextDetector.layer());
    }
}
