package io.millrace.broker.cluster;

import akka.actor.Address;
import akka.actor.typed.Behavior;
import akka.actor.typed.javadsl.AbstractBehavior;
import akka.actor.typed.javadsl.ActorContext;
import akka.actor.typed.javadsl.Behaviors;
import akka.actor.typed.javadsl.Receive;
import akka.cluster.typed.Cluster;
import akka.cluster.typed.Join;
import akka.discovery.Discovery;
import akka.discovery.Lookup;
import akka.discovery.ServiceDiscovery;
import io.millrace.broker.config.BrokerSettings;
import io.millrace.broker.config.HostPort;
import io.millrace.broker.config.InvalidSettingsException;
import io.millrace.broker.storage.ClusterRecord;
import io.millrace.broker.storage.StartupException;
import io.millrace.controller.metadata.Endpoint;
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
 * The actor that gets a starting broker into its cluster. It probes the seeds and the peers in the data directory,
 * performs the steps that {@link FormationRules} chooses, and stops when the broker has joined. It never gives up.
 */
public final class ClusterFormation extends AbstractBehavior<ClusterFormation.Command> {
    private static final Duration PROBE_INTERVAL = Duration.ofMillis(250);
    private static final Duration DNS_INTERVAL = Duration.ofSeconds(1);
    private static final Duration DNS_TIMEOUT = Duration.ofSeconds(3);
    private static final Duration JOIN_RETRY_INTERVAL = Duration.ofSeconds(1);

    /** A wait is not logged before the first probes have had time to return. */
    private static final Duration QUIET_PERIOD = Duration.ofSeconds(1);

    /** The messages of this actor, all private. */
    public sealed interface Command {}

    private enum Tick implements Command {
        PROBE,
        RESOLVE
    }

    private record Probed(Endpoint contact, Optional<BrokerStatus> status) implements Command {}

    private record Resolved(Set<Endpoint> addresses) implements Command {}

    private record Supported(FormationRules rules, List<BrokerStatus> supporters) implements Command {}

    private record Checked(Endpoint peer, List<Endpoint> unreachable) implements Command {}

    private final BootstrapService service;
    private final BrokerSettings.Cluster settings;
    private final Consumer<RuntimeException> onRefusal;
    private final Cluster cluster;
    private final PeerClient client;

    private final Map<Endpoint, BrokerStatus> responses = new HashMap<>();
    private final Set<Endpoint> probesInFlight = new HashSet<>();
    private Set<Endpoint> resolved = Set.of();
    private long searchStartNanos = System.nanoTime();
    private long nextJoinNanos = System.nanoTime();

    /** Whether a step is in progress. No other step starts meanwhile. */
    private boolean busy;

    private String loggedReason = "";

    /**
     * Creates the behavior. Spawn it once the HTTP port is open.
     *
     * @param onRefusal receives an {@link InvalidSettingsException} or a {@link StartupException} if the broker must
     *     exit
     */
    public static Behavior<Command> create(BootstrapService service, Consumer<RuntimeException> onRefusal) {
        return Behaviors.setup(context -> Behaviors.withTimers(timers -> {
            timers.startTimerWithFixedDelay(Tick.PROBE, Duration.ZERO, PROBE_INTERVAL);
            if (service.settings().cluster().seedsDns().isPresent()) {
                timers.startTimerWithFixedDelay(Tick.RESOLVE, Duration.ZERO, DNS_INTERVAL);
            }
            return new ClusterFormation(context, service, onRefusal);
        }));
    }

    private ClusterFormation(
            ActorContext<Command> context, BootstrapService service, Consumer<RuntimeException> onRefusal) {
        super(context);
        this.service = service;
        this.settings = service.settings().cluster();
        this.onRefusal = onRefusal;
        this.cluster = Cluster.get(context.getSystem());
        this.client = new PeerClient(context.getSystem(), service.tls());
    }

    @Override
    public Receive<Command> createReceive() {
        return newReceiveBuilder()
                .onMessage(Command.class, any -> BootstrapService.hasJoined(cluster), any -> Behaviors.stopped())
                .onMessageEquals(Tick.PROBE, this::onProbe)
                .onMessageEquals(Tick.RESOLVE, this::onResolve)
                .onMessage(Probed.class, this::onProbed)
                .onMessage(Resolved.class, this::onResolved)
                .onMessage(Supported.class, this::onSupported)
                .onMessage(Checked.class, this::onChecked)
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
        seeds().forEach(seed -> contacts.put(seed, OptionalInt.empty()));
        resolved.forEach(address -> contacts.put(address, OptionalInt.empty()));
        Optional<String> clusterId = service.directory().clusterId();
        Stream<ClusterRecord> ofPeers = responses.values().stream()
                .filter(peer -> peer.clusterId().equals(clusterId))
                .flatMap(peer -> peer.cluster().stream());
        Stream.concat(service.directory().cluster().stream(), ofPeers)
                .forEach(known -> known.members().httpEndpoints().forEach((id, address) -> {
                    if (id != service.settings().brokerId()) {
                        contacts.put(address, OptionalInt.of(id));
                    }
                }));
        return contacts;
    }

    private Behavior<Command> onProbe() {
        contacts().forEach((contact, expected) -> {
            if (probesInFlight.add(contact)) {
                getContext()
                        .pipeToSelf(
                                client.status(contact, service.statusRequest(expected)),
                                (status, failure) -> new Probed(contact, failure == null ? status : Optional.empty()));
            }
        });
        return decide();
    }

    private Behavior<Command> onProbed(Probed probed) {
        probesInFlight.remove(probed.contact());
        responses.compute(probed.contact(), (contact, old) -> probed.status().orElse(null));
        return decide();
    }

    private Behavior<Command> onResolve() {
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
                        target.getPort().map(Integer.class::cast).orElseGet(() -> dns.port()
                                .orElseThrow())))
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
        BrokerStatus self = service.status(cluster);
        if (self.cluster().isEmpty() && settings.seedsDns().isPresent() && resolved.isEmpty()) {
            return waitBecause(
                    "DNS has no addresses for " + settings.seedsDns().get().name());
        }
        Set<Endpoint> contacts = contacts().keySet();
        responses.keySet().retainAll(contacts);
        boolean hasSeeds = !settings.seeds().isEmpty() || settings.seedsDns().isPresent();
        FormationRules rules = new FormationRules(
                self, hasSeeds, seeds(), contacts, Map.copyOf(responses), client.securityMismatches());
        FormationRules.Step step = rules.next(searched(), settings.bootstrapDelay());
        if (step instanceof FormationRules.Wait wait) {
            return waitBecause(wait.reason());
        } else if (step instanceof FormationRules.Refuse refusal) {
            return refuse(new InvalidSettingsException(List.of(refusal.reason())));
        } else if (step instanceof FormationRules.Adopt adopt) {
            getContext()
                    .getLog()
                    .info("Found cluster {}", adopt.cluster().identity().clusterId());
            return bind(adopt.cluster()) ? decide() : Behaviors.stopped();
        } else if (step instanceof FormationRules.Join join) {
            checkMembers(self, join.peer());
        } else {
            requestSupport(self, rules);
        }
        return this;
    }

    /**
     * A broker joins only if it can reach every available member. Otherwise the split brain resolver would remove it
     * together with the member that it cannot reach, at every attempt.
     */
    private void checkMembers(BrokerStatus self, BrokerStatus peer) {
        if (System.nanoTime() - nextJoinNanos < 0) {
            return;
        }
        List<BrokerStatus.Node> available =
                peer.members().stream().filter(BrokerStatus.Node::available).toList();
        Endpoint target = available.stream()
                .filter(node -> node.brokerId() == peer.brokerId())
                .findFirst()
                .orElseThrow()
                .address();
        List<Endpoint> others = available.stream()
                .filter(node -> node.brokerId() != self.brokerId())
                .map(BrokerStatus.Node::address)
                .toList();
        busy = true;
        getContext()
                .pipeToSelf(
                        filter(others, port -> client.canConnect(port).thenApply(connected -> !connected)),
                        (unreachable, failure) -> new Checked(target, failure == null ? unreachable : others));
    }

    /** Akka does not retry the join by itself, so every attempt goes to a peer whose cluster id was just checked. */
    private Behavior<Command> onChecked(Checked checked) {
        busy = false;
        nextJoinNanos = System.nanoTime() + JOIN_RETRY_INTERVAL.toNanos();
        if (!checked.unreachable().isEmpty()) {
            return waitBecause("cannot connect to the members at " + checked.unreachable());
        }
        String host = HostPort.uriHost(checked.peer().host());
        cluster.manager()
                .tell(Join.create(new Address(
                        "akka", settings.name(), host, checked.peer().port())));
        return this;
    }

    private void requestSupport(BrokerStatus self, FormationRules rules) {
        BootstrapService.SupportRequest request =
                new BootstrapService.SupportRequest(self.brokerId(), self.nodeId(), self.clusterId());
        if (!service.support(request, false, System.nanoTime())) {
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
        boolean isNew = service.directory().cluster().isEmpty();
        boolean clusterMayExist = responses.values().stream()
                        .anyMatch(peer -> peer.cluster().isPresent())
                || !Collections.disjoint(client.securityMismatches(), contacts().keySet());
        if (!supported.rules().isSupportedBy(supported.supporters()) || (isNew && clusterMayExist)) {
            return this;
        }
        if (isNew) {
            ClusterRecord created =
                    supported.rules().newCluster(UUID.randomUUID().toString(), supported.supporters());
            if (!bind(created)) {
                return Behaviors.stopped();
            }
            getContext()
                    .getLog()
                    .info(
                            "Bootstrapped cluster {} with the metadata voters {}",
                            created.identity().clusterId(),
                            created.identity().initialVoters());
        }
        cluster.manager().tell(Join.create(cluster.selfMember().address()));
        return Behaviors.stopped();
    }

    private boolean bind(ClusterRecord record) {
        try {
            service.directory().bind(record);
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
