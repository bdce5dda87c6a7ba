package io.millrace.broker.listener.grpc;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import akka.grpc.javadsl.Metadata;
import akka.grpc.javadsl.MetadataBuilder;
import akka.http.javadsl.model.HttpRequest;
import akka.http.javadsl.model.headers.RawHeader;
import io.millrace.requests.request.ConnectionId;
import io.millrace.requests.request.RequestContext;
import java.net.InetSocketAddress;
import java.util.concurrent.CancellationException;
import java.util.concurrent.CompletableFuture;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;

class CallContextsTest {
    @ParameterizedTest
    @CsvSource({"1H,3600000", "2M,120000", "3S,3000", "4m,4", "5000u,5", "6000000n,6", "99999999H,359999996400000"})
    void allProtocolUnitsAreParsed(String text, long millis) {
        assertThat(CallContexts.parseMillis(text)).contains(millis);
    }

    @ParameterizedTest
    @CsvSource({"5", "S", "5s", "-5S", "123456789S", "5 S"})
    void malformedTimeoutIsIgnored(String text) {
        assertThat(CallContexts.parseMillis(text)).isEmpty();
    }

    @Test
    void contextHasTheDeadlineAndACallerThatTheClientCannotForge() {
        ConnectionId connection = new ConnectionId(new InetSocketAddress("127.0.0.9", 4711));
        CompletableFuture<Void> ended = new CompletableFuture<>();
        HttpRequest otherCall =
                CallContexts.attach(HttpRequest.create(), RequestContext.anonymous(ConnectionId.UNKNOWN), ended);
        HttpRequest request = HttpRequest.create()
                .addHeaders(otherCall.getHeaders())
                .addHeader(RawHeader.create("grpc-timeout", "3S"));

        Metadata call =
                MetadataBuilder.fromHeaders(CallContexts.attach(request, RequestContext.anonymous(connection), ended)
                        .getHeaders());

        assertThat(CallContexts.of(call))
                .isEqualTo(RequestContext.anonymous(connection).withTimeoutMillis(3_000));
        ended.complete(null);
        assertThatThrownBy(() -> CallContexts.of(call)).isInstanceOf(CancellationException.class);
    }
}
