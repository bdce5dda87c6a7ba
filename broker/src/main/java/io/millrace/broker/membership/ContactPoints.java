package io.millrace.broker.membership;

import akka.actor.ActorSystem;
import akka.discovery.ServiceDiscovery.ResolvedTarget;
import akka.http.javadsl.Http;
import akka.http.javadsl.model.HttpRequest;
import akka.http.javadsl.model.StatusCodes;
import akka.management.cluster.bootstrap.ClusterBootstrapSettings;
import akka.management.cluster.bootstrap.SeedNodesInformation;
import akka.management.cluster.bootstrap.SeedNodesObservation;
import io.millrace.broker.config.HostPort;
import io.millrace.controller.metadata.BrokerRegistration;
import java.time.Duration;
import java.util.Collection;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.Set;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.CompletionStage;
import java.util.concurrent.ConcurrentHashMap;
import java.util.concurrent.TimeUnit;
import java.util.function.Function;
import java.util.regex.Pattern;
import java.util.stream.Collectors;

/** Asks other brokers, over HTTP, what {@link FoundingRoutes} answers. */
final class ContactPoints {
    /** For an answer. Nothing else is decided meanwhile. */
    private static final Duration PATIENCE = Duration.ofSeconds(2);

    private final ActorSystem system;
    private final int defaultPort;

    ContactPoints(ActorSystem system, ClusterBootstrapSettings settings) {
        this.system = system;
        this.defaultPort = settings.contactPoint().fallbackPort();
    }

    /** Those that have answered Akka's question for a cluster lately, this broker included. */
    static List<ResolvedTarget> answering(SeedNodesInformation info) {
        return info.getSeedNodesObservations().stream()
                .map(SeedNodesObservation::contactPoint)
                .toList();
    }

    /** The id of the broker at each of them that answers. */
    CompletionStage<Map<ResolvedTarget, Integer>> brokerIds(Collection<ResolvedTarget> targets) {
        return ask(targets, target -> HttpRequest.GET(uri(target, "broker"))).thenApply(answers -> {
            Map<ResolvedTarget, Integer> ids = new ConcurrentHashMap<>();
            answers.forEach((target, id) -> ids.put(target, Integer.valueOf(id)));
            return ids;
        });
    }

    /** How many of them support this broker as the founder of the cluster, and nobody else for a while. */
    CompletionStage<Integer> supporters(int founder, Collection<ResolvedTarget> targets) {
        return ask(targets, target -> HttpRequest.POST(uri(target, "founder/" + founder)))
                .thenApply(Map::size);
    }

    /** The brokers that one is with, itself included, in a cluster without the asker; none if it does not answer, or there is no such cluster. */
    static CompletionStage<Set<Integer>> membersWithout(int asker, ActorSystem system, BrokerRegistration broker) {
        String question = "members-without/" + asker + "/" + broker.directoryId();
        return ask(
                        system,
                        HttpRequest.GET(uri(broker.http().host(), broker.http().port(), question)))
                .thenApply(answer -> answer.stream()
                        .flatMap(ids -> Pattern.compile(",").splitAsStream(ids))
                        .filter(id -> !id.isEmpty())
                        .map(Integer::valueOf)
                        .collect(Collectors.toUnmodifiableSet()));
    }

    private CompletionStage<Map<ResolvedTarget, String>> ask(
            Collection<ResolvedTarget> targets, Function<ResolvedTarget, HttpRequest> question) {
        Map<ResolvedTarget, String> answers = new ConcurrentHashMap<>();
        return CompletableFuture.allOf(targets.stream()
                        .map(target -> ask(system, question.apply(target))
                                .thenAccept(answer -> answer.ifPresent(text -> answers.put(target, text))))
                        .toArray(CompletableFuture[]::new))
                .thenApply(done -> answers);
    }

    /** What somebody says; empty if he says no, or nothing. */
    private static CompletableFuture<Optional<String>> ask(ActorSystem system, HttpRequest request) {
        return Http.get(system)
                .singleRequest(request)
                .thenCompose(response -> response.entity()
                        .toStrict(PATIENCE.toMillis(), system)
                        .thenApply(entity -> response.status().equals(StatusCodes.OK)
                                ? Optional.of(entity.getData().utf8String())
                                : Optional.<String>empty()))
                .toCompletableFuture()
                .completeOnTimeout(Optional.empty(), PATIENCE.toMillis(), TimeUnit.MILLISECONDS)
                .exceptionally(thrown -> Optional.empty());
    }

    private String uri(ResolvedTarget target, String what) {
        String host = target.address().isDefined() ? target.address().get().getHostAddress() : target.host();
        int port = target.port().isDefined() ? (Integer) target.port().get() : defaultPort;
        return uri(host, port, what);
    }

    private static String uri(String host, int port, String what) {
        return "http://" + new HostPort(host, port) + "/bootstrap/" + what;
    }
}
