package io.millrace.integration;

import com.sun.net.httpserver.HttpServer;
import io.opentelemetry.proto.collector.trace.v1.ExportTraceServiceRequest;
import io.opentelemetry.proto.trace.v1.Span;
import java.io.IOException;
import java.io.UncheckedIOException;
import java.net.InetAddress;
import java.net.InetSocketAddress;
import java.util.ArrayList;
import java.util.List;
import java.util.function.Predicate;

/** An OTLP/HTTP receiver that decodes requests with the official protobuf classes. */
final class OtlpReceiver implements AutoCloseable {
    private final HttpServer server;
    private final List<Span> spans = new ArrayList<>();

    OtlpReceiver() {
        try {
            server = HttpServer.create(new InetSocketAddress(InetAddress.getLoopbackAddress(), 0), 0);
        } catch (IOException e) {
            throw new UncheckedIOException(e);
        }
        server.createContext("/v1/traces", exchange -> {
            try (exchange) {
                add(ExportTraceServiceRequest.parseFrom(exchange.getRequestBody()));
                exchange.getResponseHeaders().add("Content-Type", "application/x-protobuf");
                exchange.sendResponseHeaders(200, -1);
            }
        });
        server.start();
    }

    String endpoint() {
        return "http://localhost:" + server.getAddress().getPort() + "/v1/traces";
    }

    /** Stores each span with the attributes of its resource. */
    private synchronized void add(ExportTraceServiceRequest request) {
        for (var resource : request.getResourceSpansList()) {
            for (var scope : resource.getScopeSpansList()) {
                for (Span span : scope.getSpansList()) {
                    spans.add(span.toBuilder()
                            .addAllAttributes(resource.getResource().getAttributesList())
                            .build());
                }
            }
        }
        notifyAll();
    }

    /** Waits for a matching span. The test's timeout ends the wait. */
    synchronized Span await(String name, Predicate<Span> condition) throws InterruptedException {
        while (true) {
            for (Span span : spans) {
                if (span.getName().equals(name) && condition.test(span)) {
                    return span;
                }
            }
            wait();
        }
    }

    @Override
    public void close() {
        server.stop(0);
    }
}
