package io.millrace.broker.listener.http;

import akka.actor.setup.Setup;
import io.millrace.broker.cluster.controller.ControllerClient;
import io.millrace.broker.config.DiskReserve;
import io.millrace.broker.config.LiveSettings;
import io.millrace.broker.coordinator.group.GroupCoordinatorClient;
import io.millrace.broker.observability.health.HealthService;
import io.millrace.broker.observability.health.Readiness;
import io.millrace.broker.observability.metrics.BrokerMetrics;
import io.millrace.broker.routing.InspectionService;
import io.millrace.broker.routing.LeaderView;
import io.millrace.broker.storage.DiskReport;
import io.millrace.controller.quorum.MetadataView;
import java.util.function.IntPredicate;
import org.jspecify.annotations.Nullable;

/**
 * The routes' access to the broker. Akka Management creates the routes by class name and passes only the actor system,
 * so the actor system carries this setup.
 */
public final class ManagementBackend extends Setup {
    private volatile @Nullable Components components;

    /** The broker components that the routes use. */
    public record Components(
            int brokerId,
            Readiness readiness,
            MetadataView view,
            LeaderView leaders,
            InspectionService inspection,
            ControllerClient controllerClient,
            GroupCoordinatorClient groups,
            IntPredicate alive,
            DiskReserve diskReserve,
            DiskReport disk,
            BrokerMetrics metrics,
            HealthService health,
            JsonActions actions,
            LiveSettings settings) {}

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
