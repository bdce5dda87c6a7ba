package io.millrace.broker.listener.http;

import akka.http.javadsl.model.ContentType;
import akka.http.javadsl.model.ContentTypes;
import akka.http.javadsl.model.HttpResponse;
import io.millrace.broker.config.ConfiguredValue;
import java.io.IOException;
import java.io.InputStream;
import java.io.UncheckedIOException;
import java.nio.charset.StandardCharsets;
import java.util.List;
import java.util.Objects;
import java.util.concurrent.CompletableFuture;

/** The endpoints about the process itself: configuration, loggers, threads and the OpenAPI specification. */
final class ProcessEndpoints {
    private static final ContentType YAML = ContentTypes.parse("application/yaml; charset=utf-8");
    private static final ContentType TEXT = ContentTypes.TEXT_PLAIN_UTF8;

    private ProcessEndpoints() {}

    private record Configuration(int brokerId, List<ConfiguredValue> settings) {}

    static List<HttpEndpoint> endpoints(ManagementBackend.Components components) {
        return List.of(
                HttpEndpoint.json(
                        "/api/v1/configuration",
                        () -> new Configuration(
                                components.brokerId(),
                                ConfiguredValue.allOf(
                                        components.settings().get().akka()))),
                HttpEndpoint.json("/api/v1/loggers", LogLevels::page),
                HttpEndpoint.post(
                        "/api/v1/loggers",
                        request -> CompletableFuture.completedFuture(
                                Json.ok(LogLevels.change(Json.read(request.body(), LogLevels.Change.class))))),
                HttpEndpoint.get("/api/v1/threads", request -> text(TEXT, ThreadDump.take())),
                HttpEndpoint.get("/api/v1/openapi.yaml", request -> text(YAML, openApi())));
    }

    private static CompletableFuture<HttpResponse> text(ContentType type, String text) {
        return CompletableFuture.completedFuture(
                HttpResponse.create().withEntity(type, text.getBytes(StandardCharsets.UTF_8)));
    }

    private static String openApi() {
        try (InputStream in = Objects.requireNonNull(
                ProcessEndpoints.class.getResourceAsStream("/io/millrace/broker/listener/http/openapi.yaml"))) {
            return new String(in.readAllBytes(), StandardCharsets.UTF_8);
        } catch (IOException e) {
            throw new UncheckedIOException(e);
        }
    }
}
