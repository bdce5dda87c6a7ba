package io.millrace.client.internal.network;

import static io.millrace.client.ClientFixture.failureOf;
import static org.assertj.core.api.Assertions.assertThat;

import com.google.protobuf.ByteString;
import io.grpc.ManagedChannel;
import io.grpc.Server;
import io.grpc.Status;
import io.grpc.netty.shaded.io.grpc.netty.NettyChannelBuilder;
import io.grpc.netty.shaded.io.grpc.netty.NettyServerBuilder;
import io.grpc.stub.StreamObserver;
import io.millrace.client.TestTimers;
import io.millrace.client.common.ErrorCode;
import io.millrace.client.common.HostPort;
import io.millrace.client.common.MillraceException;
import io.millrace.client.common.Transport;
import io.millrace.client.internal.network.FakeNativeServer.Behavior;
import io.millrace.client.internal.security.ClientSecurity;
import io.millrace.client.internal.util.ClientThreads;
import io.millrace.protocol.v1.ClusterServiceGrpc;
import io.millrace.protocol.v1.ErrorReason;
import io.millrace.protocol.v1.GetHealthRequest;
import io.millrace.protocol.v1.GetHealthResponse;
import io.millrace.protocol.v1.MessageServiceGrpc;
import io.millrace.protocol.v1.NativeHandshakeRequest;
import io.millrace.protocol.v1.NativeHandshakeResponse;
import io.millrace.protocol.v1.ProduceRequest;
import io.millrace.protocol.v1.ProduceResponse;
import io.millrace.protocol.v1.ProduceStreamRequest;
import io.millrace.protocol.v1.ProduceStreamResponse;
import java.io.IOException;
import java.net.InetAddress;
import java.net.InetSocketAddress;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.Queue;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.ConcurrentLinkedQueue;
import java.util.concurrent.ExecutorService;
import java.util.concurrent.Executors;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.Timeout;
import org.slf4j.event.EventRecordingLogger;
import org.slf4j.event.Level;
import org.slf4j.event.SubstituteLoggingEvent;
import org.slf4j.helpers.SubstituteLogger;

/** Tests the choice of the transport. The gRPC and native servers have separate ports, so each can fail alone. */
@Timeout(60)
class TransportFactoryTest {
    private static final Duration LONG = Duration.ofSeconds(60);
    /** The base offset in a response identifies the server. */
    private static final long OVER_GRPC = 1;

    private static final long OVER_NATIVE = 2;

    private final ExecutorService threads = Executors.newCachedThreadPool(ClientThreads.named("test-transport"));
    private final TestTimers timers = new TestTimers();
    private final ClusterIdPin pin = new ClusterIdPin("");
    private final Queue<SubstituteLoggingEvent> logged = new ConcurrentLinkedQueue<>();
    private volatile Runnable onHealthCall = () -> {};
    private FakeNativeServer nativeServer;
    private Server grpcServer;
    private ManagedChannel channel;
    private HostPort address;
    private TransportFactory transports = newFactory(Transport.AUTO, LONG);

    @BeforeEach
    void start() throws IOException {
        use(Transport.AUTO);
        nativeServer = new FakeNativeServer(responses -> respondWith(OVER_NATIVE, responses));
        address = new HostPort("127.0.0.1", nativeServer.port());
        grpcServer = NettyServerBuilder.forAddress(new InetSocketAddress(InetAddress.getLoopbackAddress(), 0))
                .addService(new MessageServiceGrpc.MessageServiceImplBase() {
                    @Override
                    public StreamObserver<ProduceStreamRequest> produceStream(
                            StreamObserver<ProduceStreamResponse> responses) {
                        return respondWith(OVER_GRPC, responses);
                    }
                })
                .addService(new ClusterServiceGrpc.ClusterServiceImplBase() {
                    @Override
                    public void getHealth(GetHealthRequest request, StreamObserver<GetHealthResponse> response) {
                        onHealthCall.run();
                        response.onNext(GetHealthResponse.getDefaultInstance());
                        response.onCompleted();
                    }
                })
                .build()
                .start();
        channel = NettyChannelBuilder.forAddress("127.0.0.1", grpcServer.getPort())
                .usePlaintext()
                .build();
    }

    @AfterEach
    void stop() throws IOException {
        transports.close();
        nativeServer.close();
        channel.shutdownNow();
        grpcServer.shutdownNow();
        timers.close();
        threads.shutdownNow();
    }

    @Test
    void autoPrefersTheNativeProtocol() {
        assertThat(produce().join().getBaseOffset()).isEqualTo(OVER_NATIVE);
        assertThat(logged).isEmpty();
    }

    @Test
    void grpcNeverOpensANativeConnection() {
        use(Transport.GRPC);
        assertThat(produce().join().getBaseOffset()).isEqualTo(OVER_GRPC);
        assertThat(nativeServer.connections()).isZero();
        assertThat(logged).isEmpty();
    }

    @Test
    void autoFallsBackFromARealHttp2Server() {
        address = new HostPort("127.0.0.1", grpcServer.getPort());
        assertThat(produce().join().getBaseOffset()).isEqualTo(OVER_GRPC);
        assertThat(logged).hasSize(1);
    }

    @Test
    void autoLogsAFallbackOnceAndRetriesTheNativeProtocolLater() {
        nativeServer.behavior = Behavior.SEND_HTTP2;
        assertThat(produce().join().getBaseOffset()).isEqualTo(OVER_GRPC);
        assertThat(produce().join().getBaseOffset()).isEqualTo(OVER_GRPC);
        assertThat(nativeServer.connections()).isEqualTo(1);

        timers.advance(TransportFactory.FALLBACK_DURATION);
        assertThat(produce().join().getBaseOffset()).isEqualTo(OVER_GRPC);
        assertThat(nativeServer.connections()).isEqualTo(2);

        nativeServer.behavior = Behavior.SERVE;
        timers.advance(TransportFactory.FALLBACK_DURATION);
        assertThat(produce().join().getBaseOffset()).isEqualTo(OVER_NATIVE);
        assertThat(logged).singleElement().satisfies(line -> {
            assertThat(line.getLevel()).isEqualTo(Level.INFO);
            assertThat(line.getMessage()).contains("Falling back to gRPC");
            assertThat(line.getArguments()).containsExactly(address, "it responded in another protocol");
        });
    }

    @Test
    void autoFallsBackFromAProxyThatDisconnectsSilently() {
        nativeServer.behavior = Behavior.DISCONNECT;
        assertThat(produce().join().getBaseOffset()).isEqualTo(OVER_GRPC);
        assertThat(logged).hasSize(1);
    }

    @Test
    void brokerThatRestartsDuringTheHandshakeIsNotAFallback() {
        nativeServer.behavior = Behavior.DISCONNECT;
        onHealthCall = () -> nativeServer.behavior = Behavior.SERVE;
        assertThat(produce().join().getBaseOffset()).isEqualTo(OVER_NATIVE);
        assertThat(logged).isEmpty();
    }

    @Test
    void brokerThatIsDownIsNotAFallback() {
        address = new HostPort("127.0.0.1", 1);
        MillraceException failure = failureOf(produce());
        assertThat(failure.errorCode()).isEqualTo(ErrorCode.CONNECTION_FAILED);
        assertThat(failure).hasMessage("cannot connect to 127.0.0.1:1: connection refused");
        assertThat(failure.isOutcomeUnknown()).isFalse();
        assertThat(logged).isEmpty();
    }

    @Test
    void pausedBrokerIsNotAFallback() throws InterruptedException {
        transports = newFactory(Transport.AUTO, Duration.ofMillis(50));
        nativeServer.behavior = Behavior.STAY_SILENT;
        grpcServer.shutdownNow().awaitTermination();
        assertThat(failureOf(produce())).hasMessage("cannot connect to " + address + ": timed out");
        assertThat(logged).isEmpty();
    }

    @Test
    void nativeNeverFallsBack() {
        use(Transport.NATIVE);
        nativeServer.behavior = Behavior.SEND_HTTP2;
        MillraceException failure = failureOf(produce());
        assertThat(failure.errorCode()).isEqualTo(ErrorCode.PROTOCOL_MISMATCH);
        assertThat(failure).hasMessageContaining(address.toString()).hasMessageContaining("set transport to auto");
        assertThat(failure.isOutcomeUnknown()).isFalse();

        nativeServer.behavior = Behavior.DISCONNECT;
        assertThat(failureOf(produce())).hasMessageContaining("closed during the native handshake");
    }

    @Test
    void handshakePinsAndVerifiesTheClusterId() {
        NativeHandshakeResponse.Builder response = nativeServer.handshakeResponse.toBuilder();
        nativeServer.handshakeResponse = response.setClusterId("first").build();
        produce().join();
        nativeServer.handshakeResponse = response.setClusterId("second").build();
        MillraceException failure = failureOf(produce());
        assertThat(failure.errorCode()).isEqualTo(ErrorCode.INCONSISTENT_CLUSTER_ID);
        assertThat(failure.isOutcomeUnknown()).isFalse();
        assertThat(nativeServer.handshakes)
                .extracting(NativeHandshakeRequest::getClusterId)
                .containsExactly("", "first");
    }

    @Test
    void rejectedHandshakeFailsTheRequestWithTheErrorOfTheBroker() {
        nativeServer.handshakeResponse = nativeServer.handshakeResponse.toBuilder()
                .setError(io.millrace.protocol.v1.Error.newBuilder()
                        .setStatusCode(Status.Code.UNAVAILABLE.value())
                        .setReason(ErrorReason.BROKER_NOT_READY))
                .build();
        assertThat(failureOf(produce()).errorCode()).isEqualTo(ErrorCode.BROKER_NOT_READY);
        assertThat(logged).isEmpty();
    }

    @Test
    void oversizedResponseEndsTheStream() {
        use(Transport.NATIVE);
        nativeServer.behavior = Behavior.SEND_OVERSIZED_RESPONSE;
        MillraceException failure = failureOf(produce());
        assertThat(failure.errorCode()).isEqualTo(ErrorCode.CONNECTION_LOST);
        assertThat(failure).hasMessageContaining("too large: 67108865 bytes");
    }

    @Test
    void brokerThatStopsReadingDoesNotBlockTheCaller() {
        use(Transport.NATIVE);
        nativeServer.behavior = Behavior.STOP_READING;
        CompletableFuture<StreamTransport<ProduceStreamRequest>> opened = new CompletableFuture<>();
        var stream = stream(opened);
        opened.join();
        ProduceRequest large = ProduceRequest.newBuilder()
                .setRecordBatches(ByteString.copyFrom(new byte[1 << 20]))
                .build();
        List<CompletableFuture<ProduceResponse>> sent = new ArrayList<>();
        for (int i = 0; i < 100; i++) { // far more than the socket buffers hold
            sent.add(stream.send(large, LONG));
        }
        transports.close();
        assertThat(sent)
                .allSatisfy(result -> assertThat(failureOf(result).errorCode()).isEqualTo(ErrorCode.CONNECTION_LOST));
    }

    private void use(Transport mode) {
        transports = newFactory(mode, LONG);
    }

    private TransportFactory newFactory(Transport mode, Duration connectTimeout) {
        var log = new EventRecordingLogger(new SubstituteLogger("test", logged, false), logged);
        return new TransportFactory(mode, pin, ClientSecurity.PLAINTEXT, threads, timers, connectTimeout, log);
    }

    /** Sends one request on a new stream. */
    private CompletableFuture<ProduceResponse> produce() {
        return stream(new CompletableFuture<>()).send(ProduceRequest.getDefaultInstance(), LONG);
    }

    private RequestStream<ProduceRequest, ProduceResponse, ?, ?> stream(
            CompletableFuture<StreamTransport<ProduceStreamRequest>> opened) {
        var kind = RequestStream.Kind.PRODUCE;
        return new RequestStream<>(
                kind,
                responses -> transports
                        .open(channel, address, kind.method(), kind.parser(), responses)
                        .whenComplete((transport, failure) -> opened.complete(transport)),
                address,
                threads,
                reachable -> {});
    }

    private static StreamObserver<ProduceStreamRequest> respondWith(
            long baseOffset, StreamObserver<ProduceStreamResponse> responses) {
        return new StreamObserver<>() {
            @Override
            public void onNext(ProduceStreamRequest request) {
                responses.onNext(ProduceStreamResponse.newBuilder()
                        .setCorrelationId(request.getCorrelationId())
                        .setResponse(ProduceResponse.newBuilder().setBaseOffset(baseOffset))
                        .build());
            }

            @Override
            public void onError(Throwable thrown) {}

            @Override
            public void onCompleted() {}
        };
    }
}
