package io.millrace.broker.listener.grpc.transport;

import static io.millrace.broker.listener.grpc.transport.CallingThreadStreams.MATERIALIZER;
import static io.millrace.broker.listener.grpc.transport.EmbeddedGrpcPort.CALLS_MAX;
import static io.millrace.broker.listener.grpc.transport.EmbeddedGrpcPort.ECHO;
import static io.millrace.broker.listener.grpc.transport.EmbeddedGrpcPort.IDLE_TIMEOUT;
import static io.millrace.broker.listener.grpc.transport.EmbeddedGrpcPort.MESSAGE_BYTES_MAX;
import static io.millrace.broker.listener.grpc.transport.EmbeddedGrpcPort.RECEIVE_BYTES_MAX;
import static io.millrace.broker.listener.grpc.transport.EmbeddedGrpcPort.RECEIVE_TIMEOUT;
import static io.millrace.broker.listener.grpc.transport.EmbeddedGrpcPort.STREAM;
import static io.millrace.broker.listener.grpc.transport.EmbeddedGrpcPort.UNARY;
import static io.millrace.broker.listener.grpc.transport.GrpcConnectionHandlerBuilder.STREAMS_MAX;
import static io.millrace.broker.listener.grpc.transport.GrpcConnectionHandlerBuilder.STREAM_WINDOW_BYTES;
import static io.millrace.broker.listener.grpc.transport.RawHttp2Client.gzipMessage;
import static io.millrace.broker.listener.grpc.transport.RawHttp2Client.headersFor;
import static io.millrace.broker.listener.grpc.transport.RawHttp2Client.message;
import static org.assertj.core.api.Assertions.assertThat;

import akka.NotUsed;
import akka.http.javadsl.model.HttpEntities;
import akka.http.javadsl.model.HttpResponse;
import akka.stream.javadsl.Sink;
import akka.stream.javadsl.Source;
import akka.util.ByteString;
import io.millrace.broker.listener.grpc.transport.EmbeddedGrpcPort.Invocation;
import io.millrace.broker.listener.net.CloseCause;
import io.millrace.common.memory.MemoryPool;
import io.millrace.common.net.ReceiveMemoryPool;
import io.netty.channel.ChannelHandlerContext;
import io.netty.channel.ChannelOutboundHandlerAdapter;
import io.netty.handler.codec.http2.Http2Error;
import io.netty.handler.codec.http2.Http2Flags;
import io.netty.handler.codec.http2.Http2FrameTypes;
import io.netty.handler.codec.http2.Http2Headers;
import java.net.InetAddress;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.Random;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.atomic.AtomicInteger;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.parallel.Execution;
import org.junit.jupiter.api.parallel.ExecutionMode;

@Execution(ExecutionMode.SAME_THREAD)
class GrpcTransportTest {
    private static final byte[] SMALL = message(new byte[] {1, 2, 3});
    private static final int KIB = 1 << 10;

    private final EmbeddedGrpcPort port = new EmbeddedGrpcPort(MATERIALIZER);
    private final List<RawHttp2Client> clients = new ArrayList<>();
    private final RawHttp2Client client = connect();

    @AfterEach
    void disconnectingReleasesEverything() {
        clients.forEach(each -> {
            var _ = each.channel.pipeline().firstContext() == null
                    ? each.channel.close()
                    : each.channel.pipeline().firstContext().close();
            each.channel.finishAndReleaseAll();
        });
        assertThat(port.receiveBytes()).isZero();
        assertThat(port.invocations).allMatch(invocation -> invocation.ended().isDone());
        assertThat(port.unexpectedErrors).isEmpty();
        assertThat(port.connections.closeCount(CloseCause.INTERNAL_ERROR)).isZero();
    }

    @Test
    void messageLargerThanTheWindowIsReceivedAndReturned() {
        byte[] payload = new byte[MESSAGE_BYTES_MAX];
        new Random(1).nextBytes(payload);
        int call = client.call(ECHO, message(payload));
        client.grantWindow(call, MESSAGE_BYTES_MAX);

        assertThat(client.response(call).data.toByteArray()).isEqualTo(message(payload));
        assertThat(client.response(call).header("grpc-status")).isEqualTo("0");
        assertThat(port.receiveBytes()).isZero();
    }

    @Test
    void onlyPostWithGrpcContentTypeReachesAHandler() {
        int get = client.call(headersFor(UNARY).method("GET"), SMALL);
        int web = client.call(headersFor(UNARY).set("content-type", "application/grpc-web"), SMALL);
        int unknown = client.call("/test.Service/Unknown", SMALL);
        int snappy = client.call(headersFor(UNARY).set("grpc-encoding", "snappy"), SMALL);

        assertThat(client.response(get).header(":status")).isEqualTo("405");
        assertThat(client.response(web).header(":status")).isEqualTo("415");
        assertThat(client.response(unknown).header("grpc-status")).isEqualTo("12");
        assertThat(client.response(snappy).header("grpc-status")).isEqualTo("12");
        assertThat(port.invocations).isEmpty();
        assertServed(client);
    }

    @Test
    void unaryCallNeedsExactlyOneCompleteMessage() {
        int two = client.open(UNARY);
        client.data(two, SMALL);
        client.data(two, SMALL);

        assertThat(errorOf(two)).isEqualTo("InvalidRequest");
        assertThat(errorOf(client.call(UNARY, new byte[0]))).isEqualTo("InvalidRequest");
        assertThat(errorOf(client.call(UNARY, message(0, 9, new byte[8])))).isEqualTo("InvalidRequest");
        assertThat(port.invocations).isEmpty();
    }

    @Test
    void oversizedMessageIsRejectedByItsHeaderAndTheClientIsAskedToStop() {
        int call = client.open(UNARY);
        client.data(call, message(0, MESSAGE_BYTES_MAX + 1, new byte[100 * KIB]));

        assertThat(errorOf(call)).isEqualTo("MessageTooLarge");
        assertThat(client.response(call).reset).isEqualTo(Http2Error.NO_ERROR);
        assertServed(client);
    }

    @Test
    void unfinishedMessagesAreEvictedOldestFirstWhileOthersAreServed() {
        List<Integer> calls = new ArrayList<>();
        for (int i = 0; i < 10; i++) {
            calls.add(client.open(UNARY));
            client.data(calls.get(i), message(0, MESSAGE_BYTES_MAX, new byte[16 * KIB]));
            for (int tick = 0; tick < 5; tick++) { // until the previous call has stalled
                client.channel.advanceTimeBy(ReceiveMemoryPool.TICK.toMillis(), TimeUnit.MILLISECONDS);
                client.channel.runPendingTasks();
            }
            client.data(calls.get(i), new byte[MESSAGE_BYTES_MAX - 16 * KIB - 1]);
            assertThat(port.receiveBytes()).isBetween(1L, (long) RECEIVE_BYTES_MAX);
            assertServed(connect());
        }

        assertThat(errorOf(calls.get(0))).isEqualTo("Overloaded");
        assertThat(errorOf(calls.get(9))).isEmpty();
        client.advance(RECEIVE_TIMEOUT);
        assertThat(errorOf(calls.get(9))).isEqualTo("RequestTimedOut");
        assertThat(port.receiveBytes()).isZero();
    }

    @Test
    void waitingMessageGetsNoWindowAndPausesAConnectionThatHasNothingElseToFinish() {
        byte[] start = message(0, MESSAGE_BYTES_MAX, new byte[60 * KIB]);
        byte[] rest = new byte[MESSAGE_BYTES_MAX - 60 * KIB];
        RawHttp2Client other = connect();
        int first = client.open(UNARY);
        int second = client.open(UNARY);
        client.data(first, start);
        client.data(second, start);
        other.data(other.open(UNARY), start);
        assertThat(client.response(second).windowReturned).isZero();
        assertThat(client.channel.config().isAutoRead()).isTrue();
        assertThat(other.channel.config().isAutoRead()).isFalse();

        for (int call : List.of(first, second)) {
            assertThat(client.response(call).windowReturned).isPositive();
            client.data(call, rest);
            client.halfClose(call);
        }

        other.channel.runPendingTasks();
        assertThat(other.channel.config().isAutoRead()).isTrue();
        assertThat(port.invocations).hasSize(2);
    }

    @Test
    void evictedRequestIsNotHandledEvenIfItsThreadRunsBeforeTheEvictionIsReported() {
        port.holdsHandlers = true;
        ReceiveMemoryPool pool = port.connections.receiveMemory();
        pool.open(InetAddress.getLoopbackAddress(), port::runHandlers).charge(1); // is notified first
        int call = client.call(headersFor(UNARY).set("grpc-encoding", "gzip"), gzipMessage(new byte[1]));

        try (ReceiveMemoryPool.Account large = pool.open(InetAddress.getLoopbackAddress(), () -> {})) {
            large.charge(RECEIVE_BYTES_MAX);
        }

        assertThat(errorOf(call)).isEqualTo("Overloaded");
        assertThat(port.invocations).isEmpty();
    }

    @Test
    void endedCallsCountUntilTheyLeaveTheQueue() {
        port.holdsHandlers = true;
        for (int i = 0; i < MemoryPool.fairShare(EmbeddedGrpcPort.CALLS_MAX, 0); i++) {
            client.call(STREAM, message(0, 9, new byte[8])); // is queued, and then fails
        }
        assertThat(errorOf(client.call(UNARY, SMALL))).isEqualTo("Overloaded");
        connect().call(UNARY, SMALL);

        port.runHandlers();
        assertThat(port.invocations).hasSize(1);
        assertThat(port.transport.queueUsage().used()).isZero();
    }

    @Test
    void numberOfHeadersIsLimited() {
        Http2Headers headers = headersFor(UNARY);
        while (headers.size() < GrpcCall.HEADERS_MAX) {
            headers.add("a", "b");
        }

        assertThat(errorOf(client.call(headers, SMALL))).isEmpty();
        assertThat(errorOf(client.call(headers.add("a", "b"), SMALL))).isEqualTo("InvalidRequest");
    }

    @Test
    void declaredLengthCostsNoMemory() {
        client.data(client.open(UNARY), message(0, MESSAGE_BYTES_MAX, new byte[10]));

        assertThat(port.receiveBytes()).as("the call and its headers").isBetween(2_000L, 4_000L);
    }

    @Test
    void streamMayBeSilentBetweenMessagesButNotWithinOne() {
        int call = client.open(STREAM);
        takeAll(port.invocations.get(0));
        client.data(call, SMALL);
        client.advance(RECEIVE_TIMEOUT.multipliedBy(3));
        client.data(call, message(0, 100, new byte[0]));
        for (int second = 0; second < RECEIVE_TIMEOUT.toSeconds(); second++) {
            assertThat(errorOf(call)).isEmpty();
            client.data(call, new byte[1]);
            client.advance(Duration.ofSeconds(1));
        }

        assertThat(errorOf(call)).isEqualTo("RequestTimedOut");
    }

    @Test
    void messagesThatTheServiceHasNotTakenAreChargedAndHoldTheWindow() {
        int call = client.open(STREAM);
        int count = STREAM_WINDOW_BYTES / KIB - 1;
        for (int i = 0; i < count; i++) {
            client.data(call, message(new byte[KIB - 5]));
        }
        client.data(call, message(0, KIB, new byte[1]));
        client.advance(RECEIVE_TIMEOUT.multipliedBy(2));

        assertThat(errorOf(call)).as("the broker itself delays the message").isEmpty();
        int enlargement = STREAM_WINDOW_BYTES - GrpcConnectionHandlerBuilder.INITIAL_STREAM_WINDOW_BYTES;
        assertThat(client.response(call).windowReturned).isEqualTo(enlargement);
        assertThat(port.receiveBytes()).isGreaterThan(STREAM_WINDOW_BYTES);
        assertServed(client);

        assertThat(takeAll(port.invocations.get(0))).hasSize(count);
        assertThat(client.response(call).windowReturned).isGreaterThanOrEqualTo(enlargement + STREAM_WINDOW_BYTES / 2);
        assertThat(port.receiveBytes()).as("the buffer of the partial message").isEqualTo(KIB);
    }

    @Test
    void compressedMessagesAreInflatedOneAtATimeAndOnlyOnDemand() {
        int call = client.open(gzipHeaders(STREAM));
        byte[] bomb = gzipMessage(new byte[MESSAGE_BYTES_MAX]);
        for (int i = 0; i < 100; i++) {
            client.data(call, bomb);
        }
        long queuedBytes = port.receiveBytes();

        List<ByteString> taken = new ArrayList<>();
        var _ = port.invocations
                .get(0)
                .request()
                .getDataBytes()
                .take(3)
                .runWith(Sink.foreach(taken::add), MATERIALIZER);

        assertThat(port.receiveBytes()).isBetween(queuedBytes / 100 * 96, queuedBytes / 100 * 97);
        assertThat(taken.get(0).toArray()).isEqualTo(message(new byte[MESSAGE_BYTES_MAX]));
    }

    @Test
    void unaryMessageThatInflatesBeyondTheLimitIsRejected() {
        port.holdsHandlers = true;
        int call = client.call(gzipHeaders(UNARY), gzipMessage(new byte[MESSAGE_BYTES_MAX + 1]));
        assertThat(errorOf(call)).as("nothing is inflated on the event loop").isEmpty();
        port.runHandlers();

        assertThat(errorOf(call)).isEqualTo("MessageTooLarge");
    }

    @Test
    void cancellationEndsAUnaryCall() {
        int call = client.call(UNARY, SMALL);
        assertThat(port.invocations.get(0).ended()).isNotDone();
        client.cancel(call);

        assertThat(port.invocations.get(0).ended()).isDone();
    }

    @Test
    void nextResponseIsRequestedOnlyWhenThePreviousOneIsWritten() {
        int call = client.open(STREAM);
        AtomicInteger produced = new AtomicInteger();
        CompletableFuture<?> stopped = respondEndlessly(port.invocations.get(0), produced);
        assertThat(client.response(call).data.size()).isEqualTo(65_535);
        assertThat(produced).hasValue(1);

        client.grantWindow(call, 200 * KIB);
        assertThat(client.response(call).data.size()).isEqualTo(65_535 + 200 * KIB);
        assertThat(produced).hasValue(3);

        client.cancel(call);
        assertThat(stopped).succeedsWithin(Duration.ofMinutes(1));
    }

    @Test
    void clientThatStopsReadingLosesItsCallEarlyOnlyIfMemoryIsScarce() {
        int call = client.open(STREAM);
        CompletableFuture<?> stopped = respondEndlessly(port.invocations.get(0), new AtomicInteger());
        client.advance(IDLE_TIMEOUT.minusSeconds(5));
        assertThat(client.response(call).reset).isNull();

        port.responseMemoryScarce = true;
        client.advance(Duration.ofSeconds(1));
        assertThat(client.response(call).reset).isEqualTo(Http2Error.ENHANCE_YOUR_CALM);
        assertThat(stopped).succeedsWithin(Duration.ofMinutes(1));
    }

    @Test
    void unreadResponsesWithoutAReservationAreBoundedAndExpire() {
        int last = 0;
        for (int i = 0; i < 12; i++) {
            last = client.call(ECHO, message(new byte[1_000 * KIB]));
        }
        assertThat(client.response(1).reset).isEqualTo(Http2Error.ENHANCE_YOUR_CALM);
        assertThat(client.response(last).reset).isNull();
        assertThat(port.receiveBytes()).isGreaterThan(RECEIVE_BYTES_MAX / 2);

        client.advance(IDLE_TIMEOUT);
        assertThat(client.response(last).reset).isEqualTo(Http2Error.ENHANCE_YOUR_CALM);
        assertThat(port.receiveBytes()).isZero();
    }

    @Test
    void endlessHeaderBlockClosesTheConnection() {
        for (int fragmentBytes : new int[] {0, 100, RawHttp2Client.FRAME_BYTES_MAX}) {
            RawHttp2Client attacker = connect();
            attacker.send(Http2FrameTypes.HEADERS, 0, 1, new byte[1]);
            for (int i = 0; i < 20; i++) {
                attacker.send(Http2FrameTypes.CONTINUATION, 0, 1, new byte[fragmentBytes]);
            }
            assertThat(attacker.channel.isOpen()).as("%d bytes", fragmentBytes).isFalse();
            assertThat(attacker.goAway()).isNotNull().isNotEqualTo(Http2Error.NO_ERROR);
        }
        assertThat(port.connections.closeCount(CloseCause.PROTOCOL_ERROR)).isEqualTo(3);
    }

    @Test
    void unfinishedHeaderBlockAndPartialFrameAreChargedAndHaveADeadline() {
        RawHttp2Client other = connect();
        client.send(Http2FrameTypes.HEADERS, 0, 1, new byte[KIB]);
        other.channel.writeInbound(RawHttp2Client.frame(Http2FrameTypes.HEADERS, 0, 1, new byte[KIB])
                .writerIndex(KIB));
        assertThat(port.receiveBytes()).isGreaterThanOrEqualTo(2 * KIB);

        client.advance(RECEIVE_TIMEOUT.minusSeconds(1));
        client.send(Http2FrameTypes.CONTINUATION, 0, 1, new byte[1]);
        assertThat(client.channel.isOpen()).isTrue();
        client.advance(Duration.ofSeconds(1));
        other.advance(RECEIVE_TIMEOUT);

        assertThat(port.connections.closeCount(CloseCause.RECEIVE_TIMEOUT)).isEqualTo(2);
        assertThat(port.receiveBytes()).isZero();
    }

    @Test
    void rapidResetClosesTheConnection() {
        for (int i = 0; i < STREAMS_MAX; i++) {
            client.cancel(client.open(UNARY));
        }
        assertServed(client);
        // Netty measures the rate with the system clock, so a slow machine may need more than one interval.
        for (int i = 0; i < 100 * STREAMS_MAX && client.channel.isOpen(); i++) {
            client.cancel(client.open(UNARY));
        }

        assertThat(client.goAway()).isEqualTo(Http2Error.ENHANCE_YOUR_CALM);
    }

    @Test
    void pingFloodFromAClientThatDoesNotReadClosesTheConnection() {
        client.channel.pipeline().addFirst(new ChannelOutboundHandlerAdapter() {
            @Override
            public void flush(ChannelHandlerContext context) {
                // The socket accepts nothing.
            }
        });
        for (int i = 0; i < 2 * GrpcConnectionHandlerBuilder.QUEUED_CONTROL_FRAMES_MAX; i++) {
            client.send(Http2FrameTypes.PING, 0, 0, new byte[8]);
        }

        assertThat(client.channel.isOpen()).isFalse();
    }

    @Test
    void connectionWithMostCallsMakesRoomForOthers() {
        for (int i = 0; i < STREAMS_MAX; i++) {
            client.open(STREAM);
        }
        assertThat(client.response(client.open(STREAM)).reset).isEqualTo(Http2Error.REFUSED_STREAM);
        RawHttp2Client second = connect();
        for (int i = STREAMS_MAX; i < CALLS_MAX; i++) {
            second.open(STREAM);
        }
        assertThat(client.channel.isOpen()).isTrue();

        assertServed(connect());
        assertThat(client.channel.isOpen()).isFalse();
        assertThat(second.channel.isOpen()).isTrue();
    }

    @Test
    void silentClientWithOpenCallsMustAcknowledgePings() {
        client.open(STREAM);
        client.advance(GrpcConnectionHandler.PING_AFTER);
        assertThat(client.pings()).isEqualTo(1);
        client.send(Http2FrameTypes.PING, Http2Flags.ACK, 0, new byte[8]);
        client.advance(GrpcConnectionHandler.PING_AFTER);
        assertThat(client.channel.isOpen()).isTrue();

        client.advance(GrpcConnectionHandler.PING_AFTER);
        assertThat(client.channel.isOpen()).isFalse();
    }

    /** Most gRPC servers would close this connection with too_many_pings. The guide recommends this interval. */
    @Test
    void keepalivePingsOnASilentStreamAreAcknowledged() {
        client.open(STREAM);
        for (int i = 0; i < 100; i++) {
            client.advance(Duration.ofSeconds(10));
            client.send(Http2FrameTypes.PING, 0, 0, new byte[8]);
        }

        assertThat(client.pings()).isEqualTo(100);
        assertThat(client.goAway()).isNull();
        assertThat(client.channel.isOpen()).isTrue();
    }

    @Test
    void drainSendsGoAwayAndWaitsForCallsInFlight() {
        int call = client.open(ECHO);
        CompletableFuture<Void> drained = port.transport.drain().toCompletableFuture();
        assertThat(client.goAway()).isEqualTo(Http2Error.NO_ERROR);
        assertThat(drained).isNotDone();

        client.data(call, SMALL);
        client.halfClose(call);
        assertThat(client.response(call).data.toByteArray()).isEqualTo(SMALL);
        assertThat(drained).isDone();
    }

    private RawHttp2Client connect() {
        RawHttp2Client connected = new RawHttp2Client(port.accept());
        clients.add(connected);
        return connected;
    }

    private String errorOf(int call) {
        return client.response(call).header("grpc-message");
    }

    private static void assertServed(RawHttp2Client honest) {
        assertThat(honest.response(honest.call(ECHO, SMALL)).data.toByteArray()).isEqualTo(SMALL);
    }

    private static Http2Headers gzipHeaders(String path) {
        return headersFor(path).set("grpc-encoding", "gzip");
    }

    private static List<ByteString> takeAll(Invocation invocation) {
        List<ByteString> taken = new ArrayList<>();
        var _ = invocation.request().getDataBytes().runWith(Sink.foreach(taken::add), MATERIALIZER);
        return taken;
    }

    /** Responds with messages of 100 KiB. Returns a future that completes when the stream stops. */
    private static CompletableFuture<?> respondEndlessly(Invocation invocation, AtomicInteger produced) {
        CompletableFuture<Object> stopped = new CompletableFuture<>();
        Source<ByteString, NotUsed> messages = Source.repeat(ByteString.fromArray(message(new byte[100 * KIB])))
                .map(message -> {
                    produced.incrementAndGet();
                    return message;
                })
                .watchTermination((notUsed, done) -> {
                    var _ = done.whenComplete((result, thrown) -> stopped.complete(notUsed));
                    return notUsed;
                });
        invocation
                .response()
                .complete(HttpResponse.create()
                        .withEntity(HttpEntities.createChunked(GrpcHeaders.AKKA_CONTENT_TYPE, messages)));
        return stopped;
    }
}
