package io.millrace.node.cluster.controller;

import akka.actor.typed.ActorRef;
import akka.actor.typed.javadsl.ActorContext;
import io.millrace.controller.api.ControllerCommand;
import io.millrace.controller.api.ControllerReply;
import io.millrace.controller.liveness.BrokerLiveness;
import io.millrace.controller.metadata.BrokerRegistration;
import io.millrace.controller.metadata.ClusterMetadata;
import io.millrace.controller.metadata.Endpoint;
import io.millrace.controller.metadata.FeatureRange;
import io.millrace.node.config.BrokerSettings;
import io.millrace.node.config.HostPort;
import io.millrace.node.config.LiveSettings;
import io.millrace.node.config.NamedListener;
import io.millrace.node.storage.DataDirectory;

/**
 * The state of this broker's registration with the controller. It starts a {@link Registrar} after the broker has
 * joined, and another whenever a changed setting has made the registration in the metadata outdated.
 *
 * <p>Confined to the actor whose context spawns the registrars.
 */
public final class RegistrationTracker {
    private final ActorContext<?> context;
    private final BrokerSettings settings;
    private final LiveSettings liveSettings;
    private final DataDirectory dataDirectory;
    private final ActorRef<ControllerCommand> controller;
    private final ActorRef<Registrar.Outcome> outcomes;

    private boolean inProgress;
    private int registrarCount;

    public RegistrationTracker(
            ActorContext<?> context,
            BrokerSettings settings,
            LiveSettings liveSettings,
            DataDirectory dataDirectory,
            ActorRef<ControllerCommand> controller,
            ActorRef<Registrar.Outcome> outcomes) {
        this.context = context;
        this.settings = settings;
        this.liveSettings = liveSettings;
        this.dataDirectory = dataDirectory;
        this.controller = controller;
        this.outcomes = outcomes;
    }

    public void register() {
        inProgress = true;
        registrarCount++;
        context.spawn(Registrar.create(controller, this::request, outcomes), "registrar-" + registrarCount);
    }

    /** Registers again if the metadata holds another capacity for this broker than its current settings. */
    public void registerIfOutdated(ClusterMetadata metadata) {
        boolean outdated = metadata.broker(settings.brokerId())
                .filter(registered -> registered.directoryId().equals(dataDirectory.directoryId())
                        && registered.capacity() != liveSettings.get().capacity())
                .isPresent();
        if (outdated && !inProgress && dataDirectory.isRegistered()) {
            register();
        }
    }

    /**
     * Records a successful registration in the data directory. Throws that directory's exception if the write fails.
     *
     * @param index the metadata log index of the registration
     */
    public void onRegistered(long index) {
        dataDirectory.register(index);
        inProgress = false;
    }

    /** Called by the registrar actor for each attempt, so it must not use this object's mutable state. */
    private ControllerCommand request(long timeoutMillis, ActorRef<ControllerReply> replyTo) {
        HostPort client = settings.clientListener().advertised();
        HostPort http = settings.http().advertised();
        return new ControllerCommand.RegisterBroker(
                dataDirectory.clusterId(),
                dataDirectory.isRegistered(),
                BrokerLiveness.addressOf(context.getSystem()),
                new BrokerRegistration(
                        settings.brokerId(),
                        dataDirectory.directoryId(),
                        new Endpoint(client.host(), client.port()),
                        new Endpoint(http.host(), http.port()),
                        settings.rack(),
                        liveSettings.get().capacity(),
                        FeatureRange.SUPPORTED,
                        settings.clientListener().named().stream()
                                .map(NamedListener::toEndpoint)
                                .toList()),
                timeoutMillis,
                replyTo);
    }
}
