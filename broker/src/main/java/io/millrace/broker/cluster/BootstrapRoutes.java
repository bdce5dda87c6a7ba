package io.millrace.broker.cluster;

import akka.actor.ExtendedActorSystem;
import akka.actor.typed.javadsl.Adapter;
import akka.cluster.typed.Cluster;
import akka.http.javadsl.model.ContentTypes;
import akka.http.javadsl.model.HttpEntities;
import akka.http.javadsl.model.StatusCodes;
import akka.http.javadsl.server.AllDirectives;
import akka.http.javadsl.server.Route;
import akka.http.javadsl.unmarshalling.Unmarshaller;
import akka.management.javadsl.ManagementRouteProvider;
import akka.management.javadsl.ManagementRouteProviderSettings;
import com.fasterxml.jackson.core.JsonProcessingException;
import io.millrace.partition.net.ClientText;
import java.util.function.Function;

/**
 * The HTTP routes of {@link BootstrapService}. Akka Management creates this class by its name in
 * {@code reference.conf}.
 */
public final class BootstrapRoutes extends AllDirectives implements ManagementRouteProvider {
    private static final int REQUEST_BYTES_MAX = 4_096;

    private final BootstrapService service;
    private final Cluster cluster;

    public BootstrapRoutes(ExtendedActorSystem system) {
        this.service = system.settings().setup().get(BootstrapService.class).orElseThrow();
        this.cluster = Cluster.get(Adapter.toTyped(system));
    }

    @Override
    public Route routes(ManagementRouteProviderSettings settings) {
        return pathPrefix(
                "bootstrap",
                () -> concat(
                        json("status", BootstrapService.StatusRequest.class, this::status),
                        json("support", BootstrapService.SupportRequest.class, this::support)));
    }

    private BrokerStatus status(BootstrapService.StatusRequest request) {
        service.noteRequest(request);
        return service.status(cluster);
    }

    private boolean support(BootstrapService.SupportRequest request) {
        return service.support(request, BootstrapService.hasJoined(cluster), System.nanoTime());
    }

    private <Q> Route json(String name, Class<Q> requestType, Function<Q, Object> handler) {
        return path(
                name,
                () -> post(() -> withSizeLimit(
                        REQUEST_BYTES_MAX,
                        () -> entity(Unmarshaller.entityToString(), body -> {
                            try {
                                Q request = BootstrapService.JSON.readValue(body, requestType);
                                return request == null
                                        ? complete(StatusCodes.BAD_REQUEST, "The request is null")
                                        : complete(HttpEntities.create(
                                                ContentTypes.APPLICATION_JSON,
                                                BootstrapService.JSON.writeValueAsBytes(handler.apply(request))));
                            } catch (JsonProcessingException e) {
                                return complete(StatusCodes.BAD_REQUEST, ClientText.escape(e.getOriginalMessage()));
                            }
                        }))));
    }
}
