package io.millrace.broker.listener.http;

import akka.actor.typed.ActorSystem;
import java.util.Set;
import java.util.stream.Collectors;

/** The endpoints of a running broker, for the test that compares them with the specification. */
public final class RegisteredEndpoints {
    private RegisteredEndpoints() {}

    /** Returns the endpoints in the form {@code GET /path/{parameter}}. */
    public static Set<String> of(ActorSystem<?> system) {
        ManagementBackend.Components components = system.settings()
                .setup()
                .get(ManagementBackend.class)
                .orElseThrow()
                .components();
        return ManagementRoutes.endpoints(components).stream()
                .map(endpoint -> endpoint.method().name() + " " + endpoint.path())
                .collect(Collectors.toSet());
    }
}
