package io.millrace.broker.listener.http;

import akka.http.javadsl.model.ContentType;
import akka.http.javadsl.model.ContentTypes;
import akka.http.javadsl.model.HttpResponse;
import io.millrace.api.Apis;
import io.millrace.api.request.AccessControl;
import io.millrace.protocol.security.Operation;
import io.millrace.protocol.security.Resource;
import java.io.IOException;
import java.io.InputStream;
import java.io.UncheckedIOException;
import java.nio.charset.StandardCharsets;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.concurrent.CompletableFuture;

/** The endpoints about the process itself: configuration, loggers, threads and the OpenAPI specification. */
final class ProcessEndpoints {
    private static final ContentType YAML = ContentTypes.parse("application/yaml; charset=utf-8");
    private static final ContentType TEXT = ContentTypes.TEXT_PLAIN_UTF8;

    private ProcessEndpoints() {}

    static List<HttpEndpoint> endpoints(Apis apis) {
        AccessControl access = apis.access();
        return List.of(
                HttpEndpoint.json(
                        "/api/v1/configuration", request -> apis.inspection().configuration(request.caller())),
                HttpEndpoint.json("/api/v1/loggers", request -> {
                    access.require(request.caller(), Operation.DESCRIBE_CONFIGS, Resource.CLUSTER);
                    return LogLevels.page();
                }),
                HttpEndpoint.post("/api/v1/loggers", request -> {
                    access.require(request.caller(), Operation.ALTER_CONFIGS, Resource.CLUSTER);
                    LogLevels.Change change = Json.read(request.body(), LogLevels.Change.class);
                    return access.audited(
                            request.caller(),
                            Resource.CLUSTER,
                            "set-log-level",
                            Map.of("logger", String.valueOf(change.logger()), "level", String.valueOf(change.level())),
                            () -> CompletableFuture.completedFuture(Json.ok(LogLevels.change(change))));
                }),
                HttpEndpoint.get("/api/v1/threads", request -> {
                    access.require(request.caller(), Operation.DESCRIBE, Resource.CLUSTER);
                    return text(TEXT, ThreadDump.take());
                }),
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
