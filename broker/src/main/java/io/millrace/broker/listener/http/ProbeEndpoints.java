package io.millrace.broker.listener.http;

import akka.http.javadsl.model.ContentType;
import akka.http.javadsl.model.ContentTypes;
import akka.http.javadsl.model.HttpResponse;
import io.millrace.requests.health.HealthReport;
import io.millrace.requests.health.Readiness;
import io.millrace.requests.inspection.InspectionApi;
import java.nio.charset.StandardCharsets;
import java.util.List;
import java.util.concurrent.CompletableFuture;

/** The endpoints that orchestrators and monitoring systems poll, and whose status code they evaluate. */
final class ProbeEndpoints {
    private static final ContentType PROMETHEUS = ContentTypes.parse("text/plain; version=0.0.4; charset=utf-8");

    private ProbeEndpoints() {}

    private record Alive(String status) {}

    private record Ready(String status, List<String> missing) {}

    static List<HttpEndpoint> endpoints(ManagementBackend.Components components) {
        InspectionApi api = components.apis().inspection();
        return List.of(
                HttpEndpoint.json("/alive", Alive.class, request -> new Alive("UP")),
                HttpEndpoint.get("/ready", request -> CompletableFuture.completedFuture(ready(components.readiness())))
                        .returning(Ready.class),
                HttpEndpoint.get(
                        "/metrics",
                        request -> CompletableFuture.completedFuture(metrics(api.metrics(request.caller())))),
                HttpEndpoint.get(
                                "/api/v1/health",
                                request -> api.health(request.caller())
                                        .thenApply(report -> Json.of(
                                                report.status() == HealthReport.Status.CRITICAL ? 503 : 200, report)))
                        .returning(HealthReport.class));
    }

    private static HttpResponse ready(Readiness readiness) {
        List<String> missing =
                readiness.missing().stream().map(Readiness.Condition::missing).toList();
        int behind = readiness.replicasBehind();
        if (!missing.isEmpty()) {
            return Json.of(503, new Ready("NOT_READY", missing));
        } else if (behind > 0) {
            // The probe needs no credentials, so it names no topic.
            String detail = behind + " of its replicas " + (behind == 1 ? "has" : "have") + " not caught up";
            return Json.of(503, new Ready("CATCHING_UP", List.of(detail)));
        }
        return Json.ok(new Ready("READY", missing));
    }

    private static HttpResponse metrics(String text) {
        return HttpResponse.create().withEntity(PROMETHEUS, text.getBytes(StandardCharsets.UTF_8));
    }
}
