package io.millrace.broker.listener.http;

import akka.actor.setup.Setup;
import io.millrace.requests.Apis;
import io.millrace.requests.health.Readiness;
import org.jspecify.annotations.Nullable;

/**
 * The routes' access to the broker. Akka Management creates the routes by class name and passes only the actor system,
 * so the actor system carries this setup.
 */
public final class ManagementBackend extends Setup {
    private volatile @Nullable Components components;

    /**
     * What the routes use.
     *
     * @param allowsChanges false if {@code http.read-only} is on
     */
    public record Components(Apis apis, Readiness readiness, boolean allowsChanges, BrowserSessions sessions) {}

    /** Provides the components. Must be called before Akka Management starts. */
    public void initialize(Components initialized) {
        this.components = initialized;
    }

    Components components() {
        Components initialized = components;
        if (initialized == null) {
            throw new IllegalStateException("HTTP management was started before the broker was initialized");
        }
        return initialized;
    }
}
