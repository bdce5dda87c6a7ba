package io.millrace.broker.listener.http;

import akka.NotUsed;
import akka.stream.javadsl.BidiFlow;
import akka.stream.javadsl.Flow;
import akka.stream.javadsl.Source;
import akka.util.ByteString;
import java.util.concurrent.CompletableFuture;

/** The layer below TLS that responds to a plaintext request on the HTTPS port with status 400. One per connection. */
final class PlaintextDetector {
    /** The content type of the record that starts a TLS handshake (RFC 8446, section 5.1). */
    static final byte HANDSHAKE = 0x16;

    private static final ByteString RESPONSE = ByteString.fromString("""
            HTTP/1.1 400 Bad Request\r
            Content-Type: application/json\r
            Connection: close\r
            \r
            {"reason":"TLS_REQUIRED","message":"this port requires TLS; use https:// instead of http://","data":{}}
            """);

    private final CompletableFuture<ByteString> rejection = new CompletableFuture<>();
    private boolean started;

    private PlaintextDetector() {}

    /** Returns a layer that passes TLS through unchanged, and ends any other connection after the response. */
    static BidiFlow<ByteString, ByteString, ByteString, ByteString, NotUsed> layer() {
        PlaintextDetector detector = new PlaintextDetector();
        boolean endsWithEitherInput = true;
        // Plaintext is dropped and not cancelled, because a cancellation would close the socket before the response.
        return BidiFlow.fromFlows(
                Flow.of(ByteString.class).merge(Source.completionStage(detector.rejection), endsWithEitherInput),
                Flow.of(ByteString.class).filter(detector::isTls));
    }

    private boolean isTls(ByteString received) {
        if (!started && received.nonEmpty()) {
            started = true;
            if (received.apply(0) != HANDSHAKE) {
                rejection.complete(RESPONSE);
            }
        }
        return !rejection.isDone();
    }
}
