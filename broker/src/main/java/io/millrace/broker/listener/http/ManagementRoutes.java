package io.millrace.broker.listener.http;

import akka.actor.ExtendedActorSystem;
import akka.cluster.Cluster;
import akka.http.javadsl.model.HttpEntity;
import akka.http.javadsl.model.HttpMethod;
import akka.http.javadsl.model.HttpMethods;
import akka.http.javadsl.model.HttpRequest;
import akka.http.javadsl.model.HttpResponse;
import akka.http.javadsl.model.MediaType;
import akka.http.javadsl.model.headers.Allow;
import akka.http.javadsl.server.AllDirectives;
import akka.http.javadsl.server.Route;
import akka.management.cluster.javadsl.ClusterHttpManagementRoutes;
import akka.management.javadsl.ManagementRouteProvider;
import akka.management.javadsl.ManagementRouteProviderSettings;
import com.google.common.base.Suppliers;
import io.millrace.errors.ApiException;
import java.util.ArrayList;
import java.util.LinkedHashSet;
import java.util.List;
import java.util.Optional;
import java.util.Set;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.CompletionStage;
import java.util.function.Supplier;

/**
 * The router that dispatches HTTP requests to an {@link HttpEndpoint}. Akka Management creates this class by its name
 * in {@code millrace-akka.conf}.
 */
public final class ManagementRoutes extends AllDirectives implements ManagementRouteProvider {
    private final List<HttpEndpoint> probes;
    /** Created for the first request that is not a probe, because that loads the classes of all messages. */
    private final Supplier<List<HttpEndpoint>> endpoints;

    private final boolean allowsChanges;
    private final Supplier<Route> akkaClusterRoutes;

    public ManagementRoutes(ExtendedActorSystem system) {
        ManagementBackend.Components components = system.settings()
                .setup()
                .get(ManagementBackend.class)
                .orElseThrow(() -> new IllegalStateException("the actor system does not belong to a broker"))
                .components();
        this.probes = ProbeEndpoints.endpoints(components);
        this.endpoints = Suppliers.memoize(() -> {
            List<HttpEndpoint> all = new ArrayList<>(endpoints(components));
            all.addAll(new RegistryEndpoints(
                            components.apis().schemas(), components.apis().clusterId())
                    .endpoints());
            return all;
        });
        this.allowsChanges = components.allowsChanges();
        this.akkaClusterRoutes = Suppliers.memoize(() -> ClusterHttpManagementRoutes.readOnly(Cluster.get(system)));
    }

    /** Returns the endpoints of the OpenAPI document. Confluent specifies those of the schema registry. */
    static List<HttpEndpoint> endpoints(ManagementBackend.Components components) {
        List<HttpEndpoint> all = new ArrayList<>(ProbeEndpoints.endpoints(components));
        all.addAll(ProcessEndpoints.endpoints(components.apis()));
        all.addAll(components.sessions().endpoints());
        all.addAll(RecordEndpoints.endpoints(components.apis()));
        all.addAll(Transcoder.endpoints(components.apis()));
        all.add(new OpenApiDocument(all).endpoint());
        return List.copyOf(all);
    }

    @Override
    public Route routes(ManagementRouteProviderSettings settings) {
        return extractRequest(request -> {
            List<String> segments = new ArrayList<>();
            request.getUri().pathSegments().forEach(segments::add);
            String first = segments.isEmpty() ? "" : segments.get(0);
            if (first.equals("bootstrap")) {
                return reject(); // It has its own provider.
            }
            return ManagementServer.OTHER_PROVIDERS.containsKey(first) && !matchesAny(endpoints.get(), segments)
                    ? akkaClusterRoutes.get()
                    : completeWithFuture(dispatch(request, segments)
                            .exceptionally(thrown -> ErrorResponses.of(ApiException.unwrap(thrown))));
        });
    }

    private static boolean matchesAny(List<HttpEndpoint> candidates, List<String> segments) {
        return candidates.stream().anyMatch(endpoint -> endpoint.match(segments).isPresent());
    }

    private CompletionStage<HttpResponse> dispatch(HttpRequest request, List<String> segments) {
        Set<HttpMethod> otherMethods = new LinkedHashSet<>();
        for (HttpEndpoint endpoint : matchesAny(probes, segments) ? probes : endpoints.get()) {
            Optional<List<String>> parameters = endpoint.match(segments);
            if (parameters.isPresent() && endpoint.method().equals(request.method())) {
                return dispatch(endpoint, parameters.get(), request);
            }
            parameters.ifPresent(found -> otherMethods.add(endpoint.method()));
        }
        return CompletableFuture.completedFuture(
                otherMethods.isEmpty()
                        ? RegistryResponses.unsupported(segments)
                                .orElseGet(() -> ErrorResponses.of(404, "NOT_FOUND", "no such endpoint"))
                        : wrongMethod(otherMethods));
    }

    private CompletionStage<HttpResponse> dispatch(
            HttpEndpoint endpoint, List<String> parameters, HttpRequest request) {
        try {
            String body = "";
            if (!endpoint.method().equals(HttpMethods.GET)) {
                checkMayChange(request, allowsChanges || !endpoint.isChange());
                body = ((HttpEntity.Strict) request.entity()).getData().utf8String(); // see ManagementServer
            }
            return endpoint.handler()
                    .handle(new HttpEndpoint.Request(
                            ManagementServer.callerOf(request), parameters, request.getUri(), body));
        } catch (RuntimeException e) {
            return CompletableFuture.failedFuture(e);
        }
    }

    /**
     * Checks that a request may change the cluster. A browser resends passwords and client certificates, so
     * cross-site request forgery must be prevented. A browser sends JSON to another site only after a CORS preflight
     * request, which this server does not grant. The same holds for DELETE and for the console's own header.
     */
    static void checkMayChange(HttpRequest request, boolean allowsChanges) {
        if (!allowsChanges) {
            throw new ErrorResponses.HttpException(
                    403, "CHANGES_NOT_ALLOWED", "millrace.http.read-only is on for this broker");
        }
        if (request.getHeader("Origin").isPresent() && !BrowserSessions.isFromConsole(request)) {
            throw new ErrorResponses.HttpException(
                    403,
                    "CHANGES_NOT_ALLOWED",
                    "requests from web pages need the header " + BrowserSessions.TOKEN_HEADER);
        }
        MediaType type = request.entity().getContentType().mediaType();
        boolean isJson = type.isApplication()
                && (type.subType().equals("json") || type.subType().endsWith("+json"));
        if (!isJson && !request.method().equals(HttpMethods.DELETE)) {
            throw new ErrorResponses.HttpException(
                    415, "UNSUPPORTED_MEDIA_TYPE", "the request must have Content-Type: application/json");
        }
    }

    private static HttpResponse wrongMethod(Set<HttpMethod> supported) {
        List<HttpMethod> allowed = new ArrayList<>(supported);
        if (supported.contains(HttpMethods.GET)) {
            allowed.add(HttpMethods.HEAD);
        }
        return ErrorResponses.of(
                        405,
                        "METHOD_NOT_ALLOWED",
                        "this endpoint supports only "
                                + String.join(
                                        ", ",
                                        supported.stream().map(HttpMethod::name).toList()))
                .addHeader(Allow.create(allowed.toArray(HttpMethod[]::new)));
    }
}
