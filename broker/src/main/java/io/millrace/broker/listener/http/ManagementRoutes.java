package io.millrace.broker.listener.http;

import akka.actor.typed.ActorSystem;
import com.google.common.base.Suppliers;
import io.millrace.broker.listener.net.http1.Http1Call;
import io.millrace.broker.listener.net.http1.Http1Request;
import io.millrace.broker.listener.net.http1.Http1Response;
import io.millrace.broker.listener.net.http1.HttpException;
import io.millrace.common.dispatch.ClientDispatchers;
import io.millrace.common.dispatch.Tenant;
import io.millrace.errors.RequestError;
import io.millrace.protocol.security.Operation;
import io.millrace.protocol.security.Resource;
import io.millrace.protocol.text.TextInput;
import io.millrace.requests.Apis;
import io.millrace.requests.health.Readiness;
import io.netty.handler.codec.http.HttpMethod;
import java.io.IOException;
import java.util.ArrayList;
import java.util.LinkedHashSet;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.Set;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.CompletionStage;
import java.util.concurrent.Executor;
import java.util.function.Supplier;
import java.util.regex.Pattern;

/** The router that dispatches a request to an {@link HttpEndpoint}, or to Akka Management. Thread-safe. */
final class ManagementRoutes {
    /** The first path segments of Akka Management's routes, and the cluster operation that each requires. */
    private static final Map<String, Operation> AKKA_ROOTS =
            Map.of("cluster", Operation.DESCRIBE, "bootstrap", Operation.CLUSTER_ACTION);

    private static final Pattern JSON_TYPE = Pattern.compile("application/([\\w.+-]*\\+)?json");

    private final Apis apis;
    private final Executor dispatcher;
    private final boolean allowsChanges;
    private final List<HttpEndpoint> probes;

    // These are created for the first request that needs them, because each loads many classes.
    private final Supplier<List<HttpEndpoint>> endpoints;
    private final Supplier<AkkaManagementRoutes> akka;

    /** @param allowsChanges false if {@code http.read-only} is on */
    ManagementRoutes(
            ActorSystem<?> system, Apis apis, Readiness readiness, BrowserSessions sessions, boolean allowsChanges) {
        this.apis = apis;
        this.dispatcher = ManagementServer.leavingLoop(ClientDispatchers.requests(system));
        this.allowsChanges = allowsChanges;
        this.probes = ProbeEndpoints.endpoints(apis.inspection(), readiness);
        this.endpoints = Suppliers.memoize(() -> {
            List<HttpEndpoint> all = new ArrayList<>(endpoints(apis, readiness, sessions));
            all.addAll(new RegistryEndpoints(apis.schemas(), apis.clusterId()).endpoints());
            return all;
        });
        this.akka = Suppliers.memoize(() -> new AkkaManagementRoutes(system));
    }

    /** Returns the endpoints of the OpenAPI document. Confluent specifies those of the schema registry. */
    static List<HttpEndpoint> endpoints(Apis apis, Readiness readiness, BrowserSessions sessions) {
        List<HttpEndpoint> all = new ArrayList<>(ProbeEndpoints.endpoints(apis.inspection(), readiness));
        all.addAll(ProcessEndpoints.endpoints(apis));
        all.addAll(sessions.endpoints());
        all.addAll(RecordEndpoints.endpoints(apis));
        all.addAll(Transcoder.endpoints(apis));
        all.add(new OpenApiDocument(all).endpoint());
        return List.copyOf(all);
    }

    /** Runs a request. The method may throw or fail. */
    CompletionStage<Http1Response> handle(Http1Call call) {
        Http1Request request = call.request();
        Operation required = AKKA_ROOTS.get(request.firstSegment());
        if (required != null) {
            apis.access().require(call.caller(), required, Resource.CLUSTER);
            // Our own /cluster/shards takes precedence, because Akka's would show only local shards.
            if (request.firstSegment().equals("bootstrap") || !matchesAny(endpoints.get(), request)) {
                return akka.get().handle(call);
            }
        }
        Set<HttpMethod> otherMethods = new LinkedHashSet<>();
        for (HttpEndpoint endpoint : matchesAny(probes, request) ? probes : endpoints.get()) {
            Optional<List<String>> parameters = endpoint.match(request.segments());
            if (parameters.isPresent() && endpoint.method().equals(request.method())) {
                return dispatch(endpoint, parameters.get(), call);
            }
            parameters.ifPresent(found -> otherMethods.add(endpoint.method()));
        }
        throw otherMethods.isEmpty()
                ? RegistryResponses.unsupported(request.segments()).orElseGet(ErrorResponses::notFound)
                : wrongMethod(otherMethods);
    }

    private static boolean matchesAny(List<HttpEndpoint> candidates, Http1Request request) {
        return candidates.stream()
                .anyMatch(endpoint -> endpoint.match(request.segments()).isPresent());
    }

    private CompletionStage<Http1Response> dispatch(HttpEndpoint endpoint, List<String> parameters, Http1Call call) {
        Http1Request request = call.request();
        String body = "";
        if (!endpoint.method().equals(HttpMethod.GET)) {
            checkMayChange(request, allowsChanges || !endpoint.isChange());
            body = textOf(call.body());
        }
        Executor executor = Tenant.current().on(dispatcher);
        CompletionStage<Http1Response> response = endpoint.handler()
                .handle(new HttpEndpoint.Request(call.caller(), parameters, request.rawQuery(), body, executor))
                .thenCompose(result -> result instanceof Http1Response complete
                        ? CompletableFuture.completedFuture(complete)
                        : CompletableFuture.supplyAsync(() -> Json.ok(result), executor));
        return RegistryResponses.matches(request)
                ? response.thenApply(json -> json.withContentType(RegistryResponses.contentType(request)))
                : response;
    }

    /** A body is often a file that a user has saved. Its size was limited when it was received. */
    private static String textOf(byte[] body) {
        try {
            return TextInput.decode(body);
        } catch (IOException e) {
            throw new RequestError.InvalidRequest("body", String.valueOf(e.getMessage())).asException();
        }
    }

    /**
     * Checks that a request may change the cluster. A browser resends passwords and client certificates, so
     * cross-site request forgery must be prevented. A browser sends JSON to another site only after a CORS preflight
     * request, which this server does not grant. The same holds for DELETE and for the console's own header.
     */
    static void checkMayChange(Http1Request request, boolean allowsChanges) {
        if (!allowsChanges) {
            throw new HttpException(403, "CHANGES_NOT_ALLOWED", "millrace.http.read-only is on for this broker");
        }
        if (request.header("Origin").isPresent() && !BrowserSessions.isFromConsole(request)) {
            throw new HttpException(
                    403,
                    "CHANGES_NOT_ALLOWED",
                    "requests from web pages need the header " + BrowserSessions.TOKEN_HEADER);
        }
        if (!JSON_TYPE.matcher(request.mediaType()).matches()
                && !request.method().equals(HttpMethod.DELETE)) {
            throw new HttpException(
                    415, "UNSUPPORTED_MEDIA_TYPE", "the request must have Content-Type: application/json");
        }
    }

    private static HttpException wrongMethod(Set<HttpMethod> supported) {
        String names =
                String.join(", ", supported.stream().map(HttpMethod::name).toList());
        return new HttpException(
                405,
                "METHOD_NOT_ALLOWED",
                "this endpoint supports only " + names,
                new Http1Response.Header("Allow", supported.contains(HttpMethod.GET) ? names + ", HEAD" : names));
    }
}
