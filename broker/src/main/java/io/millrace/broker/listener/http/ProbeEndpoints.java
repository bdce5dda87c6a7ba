package io.millrace.broker.listener.http;

import io.millrace.broker.listener.net.http1.Http1Response;
import io.millrace.requests.health.HealthReport;
import io.millrace.requests.health.Readiness;
import io.millrace.requests.inspection.InspectionApi;
import java.util.List;
import java.util.concurrent.CompletableFuture;

/** The endpoints that orchestrators and monitoring systems poll, and whose status code they evaluate. */
final class ProbeEndpoints {
    private static final String PROMETHEUS = "text/plain; version=0.0.4; charset=UTF-8";

    private ProbeEndpoints() {}

    private record Alive(String status) {}

    private record Ready(String status, List<String> missing) {}

    static List<HttpEndpoint> endpoints(InspectionApi api, Readiness readiness) {
        return List.of(
                HttpEndpoint.get("/alive", request -> CompletableFuture.completedFuture(Json.ok(new Alive("UP"))))
                        .returning(Alive.class),
                HttpEndpoint.get("/ready", request -> CompletableFuture.completedFuture(ready(readiness)))
                        .returning(Ready.class),
                HttpEndpoint.get(
                        "/metrics",
                        request -> api.metrics(request.caller()).thenApply(text -> Http1Response.ok(PROMETHEUS, text))),
                HttpEndpoint.get(
                                "/api/v1/health",
                                request -> api.health(request.caller())
                                        .thenApply(report -> Json.of(
                                                report.status() == HealthReport.Status.CRITICAL ? 503 : 200, report)))
                        .returning(HealthReport.class));
    }

    private static Http1Response ready(Readiness readiness) {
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
}
