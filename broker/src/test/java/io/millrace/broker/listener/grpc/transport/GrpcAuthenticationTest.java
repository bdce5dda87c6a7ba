package io.millrace.broker.listener.grpc.transport;

import static io.millrace.broker.listener.grpc.transport.CallingThreadStreams.MATERIALIZER;
import static io.millrace.broker.listener.grpc.transport.EmbeddedGrpcPort.ECHO;
import static io.millrace.broker.listener.grpc.transport.EmbeddedGrpcPort.HEALTH;
import static io.millrace.broker.listener.grpc.transport.EmbeddedGrpcPort.RECEIVE_TIMEOUT;
import static io.millrace.broker.listener.grpc.transport.EmbeddedGrpcPort.STREAM;
import static io.millrace.broker.listener.grpc.transport.EmbeddedGrpcPort.UNARY;
import static io.millrace.broker.listener.grpc.transport.RawHttp2Client.gzipMessage;
import static io.millrace.broker.listener.grpc.transport.RawHttp2Client.headersFor;
import static io.millrace.broker.listener.grpc.transport.RawHttp2Client.message;
import static org.assertj.core.api.Assertions.assertThat;

import akka.http.javadsl.model.HttpResponse;
import akka.http.scaladsl.model.ContentType;
import akka.http.scaladsl.model.HttpEntity;
import akka.http.scaladsl.model.HttpHeader;
import akka.http.scaladsl.model.headers.RawHeader;
import akka.stream.javadsl.Source;
import akka.util.ByteString;
import io.millrace.broker.listener.grpc.transport.EmbeddedGrpcPort.Invocation;
import io.millrace.broker.listener.net.CloseCause;
import io.millrace.errors.ApiError;
import io.millrace.errors.SecurityError;
import io.millrace.node.capacity.Owner;
import io.millrace.node.security.authentication.ManualAuthenticator;
import io.millrace.node.security.quota.VirtualQuotas;
import io.netty.handler.codec.http2.Http2Error;
import io.netty.handler.codec.http2.Http2Headers;
import java.time.Duration;
import java.util.List;
import java.util.concurrent.CompletableFuture;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.parallel.Execution;
import org.junit.jupiter.api.parallel.ExecutionMode;
import scala.jdk.javaapi.CollectionConverters;

@Execution(ExecutionMode.SAME_THREAD)
class GrpcAuthenticationTest {
    private static final byte[] SMALL = message(new byte[] {1, 2, 3});
    private static final ApiError WRONG = new SecurityError.NotAuthenticated("wrong");

    private final ManualAuthenticator authenticator = new ManualAuthenticator();
    private final EmbeddedGrpcPort port = new EmbeddedGrpcPort(MATERIALIZER, authenticator);
    private final RawHttp2Client client = new RawHttp2Client(port.accept());

    @Test
    void rejectedCallIsNeitherDecompressedNorHandled() {
        port.holdsHandlers = true;
        int unary = client.call(as("bad", UNARY).set("grpc-encoding", "gzip"), gzipMessage(new byte[1]));
        int stream = client.call(as("bad", STREAM), SMALL);
        authenticator.reject(WRONG);

        assertThat(errorOf(unary)).isEqualTo("NotAuthenticated");
        assertThat(errorOf(stream)).isEqualTo("NotAuthenticated");
        assertThat(port.handlers).isEmpty();
        assertThat(port.invocations).isEmpty();
    }

    @Test
    void acceptedCredentialsAreRememberedButDoNotCoverOtherCalls() {
        int first = client.call(as("good", ECHO), SMALL);
        authenticator.accept();
        int without = client.call(ECHO, SMALL);
        int second = client.call(as("good", ECHO), SMALL);

        assertThat(client.response(first).data.toByteArray()).isEqualTo(SMALL);
        assertThat(client.response(second).data.toByteArray()).isEqualTo(SMALL);
        assertThat(client.response(without).headers).isEmpty();
        assertThat(authenticator.attempts).containsExactly("good", "");
        authenticator.expired = true;
        assertThat(client.response(client.call(as("good", ECHO), SMALL)).headers)
                .isEmpty();
    }

    @Test
    void connectionGuessesOneAtATimeEvenIfItCancels() {
        client.cancel(client.open(as("first", ECHO)));
        client.cancel(client.open(as("second", ECHO)));
        client.open(as("third", ECHO));
        assertThat(authenticator.attempts).containsExactly("first");

        authenticator.reject(WRONG);
        assertThat(authenticator.attempts).containsExactly("first", "third");
    }

    @Test
    void onlyAnAuthenticatedCallLiftsTheHandshakeDeadline() {
        RawHttp2Client trusted = new RawHttp2Client(port.accept());
        trusted.call(as("good", ECHO), SMALL);
        authenticator.accept();
        client.call(as("bad", ECHO), SMALL);
        authenticator.reject(WRONG);
        client.call("/test.Service/Unknown", SMALL);
        assertThat(client.response(client.call(HEALTH, SMALL)).header("grpc-status"))
                .isEqualTo("0");

        client.advance(RECEIVE_TIMEOUT);
        trusted.advance(RECEIVE_TIMEOUT);
        assertThat(client.channel.isOpen()).isFalse();
        assertThat(trusted.channel.isOpen()).isTrue();
        assertThat(port.connections.closeCount(CloseCause.HANDSHAKE_TIMEOUT)).isEqualTo(1);
    }

    @Test
    void expiredRequestStreamEndsAfterTheResponsesInFlight() {
        int call = client.open(as("good", STREAM));
        authenticator.accept();
        CompletableFuture<Void> processed = new CompletableFuture<>();
        Invocation invocation = port.invocations.get(0);
        respond(
                invocation,
                invocation.request().getDataBytes().mapAsync(4, bytes -> processed.thenApply(done -> bytes)));
        client.data(call, SMALL);

        authenticator.expired = true;
        client.data(call, SMALL);
        assertThat(errorOf(call)).isEmpty();
        processed.complete(null);
        assertThat(client.response(call).data.toByteArray()).isEqualTo(SMALL);
        assertThat(errorOf(call)).isEqualTo("SessionExpired");
    }

    @Test
    void oversizedWriteEndsItsStreamAfterTheResponsesInFlight() {
        int call = client.open(as("good", EmbeddedGrpcPort.WRITE_STREAM));
        authenticator.accept();
        CompletableFuture<Void> processed = new CompletableFuture<>();
        Invocation invocation = port.invocations.get(0);
        respond(
                invocation,
                invocation.request().getDataBytes().mapAsync(4, bytes -> processed.thenApply(done -> bytes)));
        client.data(call, SMALL);
        client.data(call, message(0, EmbeddedGrpcPort.MESSAGE_BYTES_MAX + 1, new byte[1]));
        client.data(call, SMALL);
        assertThat(errorOf(call)).isEmpty();

        processed.complete(null);
        assertThat(client.response(call).data.toByteArray()).isEqualTo(SMALL);
        assertThat(errorOf(call)).isEqualTo("MessageTooLarge");
    }

    @Test
    void silentResponseStreamEndsWhenItsSessionExpires() {
        int call = client.call(as("good", UNARY), SMALL);
        authenticator.accept();
        respond(port.invocations.get(0), Source.never());
        assertThat(errorOf(call)).isEmpty();

        authenticator.expired = true;
        client.advance(Duration.ofSeconds(1));
        assertThat(errorOf(call)).isEqualTo("SessionExpired");
    }

    @Test
    void expiredCertificateEndsTheConnection() {
        int call = client.call(ECHO, SMALL);
        authenticator.reject(new SecurityError.SessionExpired("the client certificate has expired"));

        assertThat(errorOf(call)).isEqualTo("SessionExpired");
        assertThat(client.goAway()).isEqualTo(Http2Error.NO_ERROR);
    }

    /** Uses the Scala model, because the Java one cannot end an entity with trailers. */
    private static void respond(Invocation invocation, Source<ByteString, ?> messages) {
        Source<HttpEntity.ChunkStreamPart, Object> chunks = messages.<HttpEntity.ChunkStreamPart>map(
                        bytes -> new HttpEntity.Chunk(bytes, ""))
                .concat(Source.single(new HttpEntity.LastChunk(
                        "",
                        scala.collection.immutable.List.from(
                                CollectionConverters.asScala(List.<HttpHeader>of(new RawHeader("grpc-status", "0")))))))
                .mapMaterializedValue(value -> value);
        var entity = new HttpEntity.Chunked((ContentType) GrpcHeaders.AKKA_CONTENT_TYPE, chunks.asScala());
        invocation.response().complete(HttpResponse.create().withEntity(entity));
    }

    private static Http2Headers as(String authorization, String path) {
        return headersFor(path).set("authorization", authorization);
    }

    private String errorOf(int call) {
        return client.response(call).header("grpc-message");
    }

    @Test
    void principalWithTheMostCallsLosesAConnectionEvenIfAnotherOneIsLarger() {
        port.connections.setQuota(new VirtualQuotas().quotas().connections(), principal -> Owner.of(principal, false));
        openCalls("bob", 300);
        for (int calls = 300; calls <= EmbeddedGrpcPort.CALLS_MAX; calls += 100) {
            openCalls("eve", 100);
        }

        assertThat(port.invocations.subList(0, 300))
                .noneMatch(call -> call.ended().isDone());
        assertThat(port.connections.closeCount(CloseCause.MEMORY_LIMIT)).isEqualTo(1);
    }

    private void openCalls(String user, int count) {
        RawHttp2Client connection = new RawHttp2Client(port.accept());
        authenticator.user = user;
        for (int i = 0; i < count; i++) {
            connection.open(as(user, STREAM));
            authenticator.accept();
        }
    }
}
