package io.millrace.node.cluster;

import akka.actor.CoordinatedShutdown;
import akka.actor.typed.Behavior;
import akka.actor.typed.javadsl.AbstractBehavior;
import akka.actor.typed.javadsl.ActorContext;
import akka.actor.typed.javadsl.Behaviors;
import akka.actor.typed.javadsl.Receive;
import akka.discovery.Discovery;
import akka.discovery.Lookup;
import akka.discovery.ServiceDiscovery;
import io.millrace.controller.metadata.Endpoint;
import io.millrace.node.config.BrokerSettings;
import io.millrace.node.config.InvalidSettingsException;
import io.millrace.node.storage.ClusterRecord;
import io.millrace.node.storage.StartupException;
import io.millrace.protocol.RestoreOffer;
import io.millrace.raft.transport.PeerConnections;
import io.millrace.raft.transport.PeerId;
import java.io.IOException;
import java.net.InetAddress;
import java.time.Duration;
import java.util.Collections;
import java.util.HashMap;
import java.util.HashSet;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.OptionalInt;
import java.util.Set;
import java.util.UUID;
import java.util.concurrent.CompletableFuture;
import java.util.function.Consumer;
import java.util.function.Function;
import java.util.stream.Collectors;
import java.util.stream.Stream;

/**
 * The actor that finds this broker's cluster and peers over HTTP, and performs the steps that {@link FormationRules}
 * chooses. It never gives up.
 *
 * <p>A serving broker keeps probing the registered brokers that it cannot reach. That finds them when they return, and
 * keeps one with an empty data directory from bootstrapping; see {@link BootstrapService#noteRequest}.
 */
public final class ClusterFormation extends AbstractBehavior<ClusterFormation.Command> {
    static final Duration PROBE_INTERVAL = Duration.ofMillis(250);
    private static final Duration DNS_INTERVAL = Duration.ofSeconds(1);
    private static final Duration DNS_TIMEOUT = Duration.ofSeconds(3);

    /** A wait is not logged before the first probes have had time to return. */
    private static final Duration QUIET_PERIOD = Duration.ofSeconds(1);

    /** The messages of this actor, all private. */
    public sealed interface Command {}

    /** The events that this actor reports to the broker. */
    public enum Event {
        /** The directory is empty or outdated, and must not replace the registered one yet. */
        HELD,
        /** The broker knows its cluster, and has found no reason to exit. Reported once. */
        CHECKED,
        /** The broker must reset its outdated directory, and restart. */
        RESET_ADMITTED,
        /** The broker must continue the metadata from its own log, and restart. */
        RESTORE_ACCEPTED
    }

    private enum Tick implements Command {
        PROBE,
        RESOLVE,
        DELAY_PASSED
    }

    private record Probed(Endpoint contact, Optional<BrokerStatus> status) implements Command {}

    private record Resolved(Set<Endpoint> addresses) implements Command {}

    private record Supported(FormationRules rules, List<BrokerStatus> supporters) implements Command {}

    private final BootstrapService service;
    private final BrokerSettings.Cluster settings;
    private final Consumer<RuntimeException> onRefusal;
    private final PeerConnections connections;
    private final Duration bootstrapDelay;
    private final Consumer<Event> listener;
    private final RestoreOffer restoreOffer;
    private final PeerClient client;

    private final Map<Endpoint, BrokerStatus> responses = new HashMap<>();
    private final Set<Endpoint> probesInFlight = new HashSet<>();
    private Set<Endpoint> resolved = Set.of();
    private long searchStartNanos = System.nanoTime();

    /** Whether a step is in progress. No other step starts meanwhile. */
    private boolean busy;

    private String loggedReason = "";
    private boolean checked;
    private boolean offersRestore;

    /** The foreign cluster id that was last logged for each registered broker. */
    private final Map<Integer, String> loggedForeign = new HashMap<>();

    /**
     * Creates the behavior. Spawn it once the HTTP port is open.
     *
     * @param bootstrapDelay what {@link EarlyProbes} has left of {@code cluster.bootstrap-delay}; may be negative
     * @param onRefusal receives an {@link InvalidSettingsException} or a {@link StartupException} if the broker must
     *     exit
     */
    public static Behavior<Command> create(
            BootstrapService service,
            PeerConnections connections,
            Duration bootstrapDelay,
            Consumer<Event> listener,
            Consumer<RuntimeException> onRefusal) {
        return Behaviors.setup(context -> Behaviors.withTimers(timers -> {
            timers.startTimerWithFixedDelay(Tick.PROBE, Duration.ZERO, PROBE_INTERVAL);
            if (service.settings().cluster().seedsDns().isPresent()) {
                timers.startTimerWithFixedDelay(Tick.RESOLVE, Duration.ZERO, DNS_INTERVAL);
            }
            var formation = new ClusterFormation(context, service, connections, bootstrapDelay, listener, onRefusal);
            if (!bootstrapDelay.isNegative()) {
                timers.startSingleTimer(Tick.DELAY_PASSED, bootstrapDelay);
            }
            return formation;
        }));
    }

    private ClusterFormation(
            ActorContext<Command> context,
            BootstrapService service,
            PeerConnections connections,
            Duration bootstrapDelay,
            Consumer<Event> listener,
            Consumer<RuntimeException> onRefusal) {
        super(context);
        context.setLoggerName(ClusterFormation.class);
        this.service = service;
        this.settings = service.settings().cluster();
        this.onRefusal = onRefusal;
        this.connections = connections;
        this.bootstrapDelay = bootstrapDelay;
        this.listener = listener;
        this.restoreOffer = new RestoreOffer(service.directory().path());
        this.client = new PeerClient(context.getSystem(), service.tls());
    }

    @Override
    public Receive<Command> createReceive() {
        return newReceiveBuilder()
                .onMessageEquals(Tick.PROBE, this::onProbe)
                .onMessageEquals(Tick.RESOLVE, this::onResolve)
                .onMessageEquals(Tick.DELAY_PASSED, this::decide)
                .onMessage(Probed.class, this::onProbed)
                .onMessage(Resolved.class, this::onResolved)
                .onMessage(Supported.class, this::onSupported)
                .build();
    }

    // Finding peers.

    private Set<Endpoint> seeds() {
        Set<Endpoint> seeds = new HashSet<>(service.callers());
        settings.seeds().forEach(seed -> seeds.add(BootstrapService.endpoint(seed)));
        return seeds;
    }

    /** Returns every address to probe, with the broker that is registered there. */
    private Map<Endpoint, OptionalInt> contacts() {
        Map<Endpoint, OptionalInt> contacts = new HashMap<>();
        boolean searching = isSearching();
        if (searching) {
            seeds().forEach(seed -> contacts.put(seed, OptionalInt.empty()));
            resolved.forEach(address -> contacts.put(address, OptionalInt.empty()));
        }
        Optional<String> clusterId = service.directory().clusterId();
        Stream<ClusterRecord> ofPeers = responses.values().stream()
                .filter(peer -> peer.clusterId().equals(clusterId))
                .flatMap(peer -> peer.cluster().stream());
        Stream.concat(service.directory().cluster().stream(), ofPeers)
                .forEach(known -> known.members().httpEndpoints().forEach((id, address) -> {
                    if (id == service.settings().brokerId()) {
                        if (searching
                                && !address.equals(BootstrapService.endpoint(
                                        service.settings().http().advertised()))) {
                            contacts.put(address, OptionalInt.empty()); // finds another process with this broker's id
                        }
                    } else if (searching || !connections.routes().containsKey(id)) {
                        contacts.put(address, OptionalInt.of(id));
                    }
                }));
        return contacts;
    }

    /**
     * Returns whether this broker is starting, cannot reach a majority of the brokers that it knows, or may be needed
     * for a restore.
     */
    private boolean isSearching() {
        int known = service.directory()
                .cluster()
                .map(cluster -> cluster.members().brokerIds().size())
                .orElse(0);
        return !checked
                || !service.directory().isRegistered()
                || 1 + connections.routes().size() <= known / 2
                || responses.values().stream().anyMatch(BrokerStatus::outdated);
    }

    private Behavior<Command> onProbe() {
        if (CoordinatedShutdown.get(getContext().getSystem())
                .getShutdownReason()
                .isPresent()) {
            return Behaviors.ignore(); // A stopping broker must not search for a cluster when it loses its peers.
        }
        contacts().forEach((contact, expected) -> {
            if (!isConnected(contact) && probesInFlight.add(contact)) {
                getContext()
                        .pipeToSelf(
                                client.status(contact, service.statusRequest(expected)),
                                (status, failure) -> new Probed(contact, failure == null ? status : Optional.empty()));
            }
        });
        return decide();
    }

    /** Returns whether the process that last responded at this address is this broker or a live peer. */
    private boolean isConnected(Endpoint contact) {
        Optional<PeerId> last = Optional.ofNullable(responses.get(contact))
                .filter(status -> status.cluster().isPresent())
                .map(BrokerStatus::peer);
        return last.filter(peer -> peer.equals(connections.self())
                        || connections.routes().values().stream()
                                .anyMatch(route -> route.peer().equals(peer)))
                .isPresent();
    }

    private Behavior<Command> onProbed(Probed probed) {
        if (checked) {
            probed.status()
                    .ifPresent(peer -> contacts()
                            .getOrDefault(probed.contact(), OptionalInt.empty())
                            .ifPresent(id -> logIfForeign(id, peer)));
        }
        probesInFlight.remove(probed.contact());
        responses.compute(probed.contact(), (contact, old) -> probed.status().orElse(null));
        return decide();
    }

    private Behavior<Command> onResolve() {
        if (!isSearching()) {
            return this;
        }
        BrokerSettings.SeedsDns dns = settings.seedsDns().orElseThrow();
        Lookup lookup = dns.port().isPresent()
                ? Lookup.create(dns.name())
                : Lookup.create(dns.name()).withPortName("http").withProtocol("tcp");
        ServiceDiscovery discovery = Discovery.get(getContext().getSystem()).loadServiceDiscovery("akka-dns");
        getContext()
                .pipeToSelf(
                        discovery.lookup(lookup, DNS_TIMEOUT),
                        (result, failure) -> new Resolved(failure == null ? endpoints(result, dns) : Set.of()));
        return this;
    }

    private static Set<Endpoint> endpoints(ServiceDiscovery.Resolved result, BrokerSettings.SeedsDns dns) {
        return result.getAddresses().stream()
                .map(target -> new Endpoint(
                        target.getAddress().map(InetAddress::getHostAddress).orElse(target.host()),
                        target.getPort()
                                .map(Integer.class::cast)
                                .orElseGet(() -> dns.port().orElseThrow())))
                .collect(Collectors.toUnmodifiableSet());
    }

    private Behavior<Command> onResolved(Resolved message) {
        if (!message.addresses().isEmpty() && !message.addresses().equals(resolved)) {
            if (!resolved.containsAll(message.addresses())) {
                searchStartNanos = System.nanoTime(); // the new addresses get the full time to respond
            }
            resolved = message.addresses();
        }
        return this;
    }

    // Performing steps.

    private Behavior<Command> decide() {
        if (busy) {
            return this;
        }
        BrokerStatus self = service.status();
        if (self.cluster().isEmpty() && settings.seedsDns().isPresent() && resolved.isEmpty()) {
            return waitBecause(
                    "DNS has no addresses for " + settings.seedsDns().get().name());
        }
        Set<Endpoint> contacts = contacts().keySet();
        responses.keySet().retainAll(contacts);
        FormationRules rules = new FormationRules(
                self, settings.hasSeeds(), seeds(), contacts, Map.copyOf(responses), client.securityMismatches());
        FormationRules.Step step = rules.next(searched(), bootstrapDelay);
        return switch (step) {
            case FormationRules.Wait wait -> waitBecause(wait.reason());
            case FormationRules.Hold hold -> {
                listener.accept(Event.HELD);
                yield waitBecause(hold.reason());
            }
            case FormationRules.Reset _ -> finish(Event.RESET_ADMITTED);
            case FormationRules.Refuse refusal -> refuse(new InvalidSettingsException(List.of(refusal.reason())));
            case FormationRules.Adopt adopt -> {
                getContext()
                        .getLog()
                        .info("Found cluster {}", adopt.cluster().identity().clusterId());
                yield bind(adopt.cluster()) ? decide() : Behaviors.stopped();
            }
            case FormationRules.Connect connect -> {
                connect(connect);
                yield isRestoreAccepted(connect.offersRestore())
                        ? finish(Event.RESTORE_ACCEPTED)
                        : waitBecause(connect.problem());
            }
            case FormationRules.Form _ -> {
                requestSupport(self, rules);
                yield this;
            }
        };
    }

    private void connect(FormationRules.Connect step) {
        step.peers().forEach(connections::addPeer);
        if (step.checked() && !checked) {
            checked = true;
            listener.accept(Event.CHECKED);
        }
    }

    /** Makes or withdraws the offer. An acceptance counts only while this broker is still the source of the restore. */
    private boolean isRestoreAccepted(boolean isSource) {
        try {
            if (isSource && !offersRestore) {
                restoreOffer.make();
            } else if (!isSource && offersRestore) {
                restoreOffer.withdraw();
            }
            offersRestore = isSource;
        } catch (IOException e) {
            var _ = waitBecause("cannot offer a restore in the data directory: " + e);
        }
        return isSource && restoreOffer.isAccepted();
    }

    private Behavior<Command> finish(Event event) {
        listener.accept(event);
        return Behaviors.stopped();
    }

    private void logIfForeign(int brokerId, BrokerStatus peer) {
        peer.clusterId()
                .filter(id -> !peer.clusterId().equals(service.directory().clusterId()))
                .ifPresent(id -> {
                    if (!id.equals(loggedForeign.put(brokerId, id))) {
                        getContext()
                                .getLog()
                                .error(
                                        "The address of broker {} leads to another cluster, {}, which is ignored. If broker {} lost its data"
                                                + " directory, stop it, empty the directory and start it with millrace.cluster.seeds set",
                                        brokerId,
                                        id,
                                        brokerId);
                    }
                });
    }

    private void requestSupport(BrokerStatus self, FormationRules rules) {
        BootstrapService.SupportRequest request = new BootstrapService.SupportRequest(self.brokerId(), self.nodeId());
        if (!service.support(request, System.nanoTime())) {
            return;
        }
        Map<String, Endpoint> addresses = new HashMap<>();
        responses.forEach((contact, status) -> addresses.put(status.nodeId(), contact));
        busy = true;
        getContext()
                .pipeToSelf(
                        filter(
                                rules.eligiblePeers(),
                                peer -> client.support(
                                        addresses.getOrDefault(peer.nodeId(), peer.http()), peer.brokerId(), request)),
                        (supporters, failure) -> new Supported(rules, failure == null ? supporters : List.of()));
    }

    private Behavior<Command> onSupported(Supported supported) {
        busy = false;

        boolean clusterMayExist = responses.values().stream()
                        .anyMatch(peer -> peer.cluster().isPresent())
                || !Collections.disjoint(client.securityMismatches(), contacts().keySet());
        if (!supported.rules().isSupportedBy(supported.supporters()) || clusterMayExist) {
            return this;
        }

        ClusterRecord created = supported.rules().newCluster(UUID.randomUUID().toString(), supported.supporters());
        if (!bind(created)) {
            return Behaviors.stopped();
        }
        getContext()
                .getLog()
                .info(
                        "Bootstrapped cluster {} with the metadata voters {}",
                        created.identity().clusterId(),
                        created.identity().initialVoters());
        return decide();
    }

    private boolean bind(ClusterRecord record) {
        try {
            service.directory().bind(record);
            searchStartNanos = System.nanoTime(); // the peers need a moment to bind too

            return true;
        } catch (StartupException e) {
            onRefusal.accept(e);
            return false;
        }
    }

    private Behavior<Command> refuse(RuntimeException refusal) {
        onRefusal.accept(refusal);
        return Behaviors.stopped();
    }

    private Behavior<Command> waitBecause(String reason) {
        if (!reason.isEmpty() && !reason.equals(loggedReason) && searched().compareTo(QUIET_PERIOD) >= 0) {
            loggedReason = reason;
            getContext().getLog().warn("Waiting to join the cluster: {}", reason);
        }
        return this;
    }

    private Duration searched() {
        return Duration.ofNanos(System.nanoTime() - searchStartNanos);
    }

    /** Returns the items that pass a test, which runs for all of them in parallel. */
    private static <T> CompletableFuture<List<T>> filter(List<T> items, Function<T, CompletableFuture<Boolean>> test) {
        Map<T, CompletableFuture<Boolean>> results = new HashMap<>();
        items.forEach(item -> results.computeIfAbsent(item, test));
        return CompletableFuture.allOf(results.values().toArray(CompletableFuture<?>[]::new))
                .thenApply(done -> results.entrySet().stream()
                        .filter(result -> result.getValue().join())
                        .map(Map.Entry::getKey)
                        .toList());
    }
}
