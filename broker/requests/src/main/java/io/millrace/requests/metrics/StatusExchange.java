package io.millrace.requests.metrics;

import akka.actor.typed.ActorRef;
import akka.actor.typed.ActorSystem;
import akka.actor.typed.Behavior;
import akka.actor.typed.SupervisorStrategy;
import akka.actor.typed.javadsl.ActorContext;
import akka.actor.typed.javadsl.Behaviors;
import io.millrace.common.serialization.JacksonSerializable;
import io.millrace.common.serialization.SerialName;
import io.millrace.coordinator.group.GroupLagCache;
import io.millrace.raft.transport.PeerMessaging;
import io.millrace.requests.health.HealthReport;
import io.millrace.requests.health.HealthService;
import io.millrace.requests.health.HealthStatistics;
import java.time.Duration;
import java.time.Instant;
import java.util.Comparator;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.CompletionStage;
import java.util.function.IntSupplier;
import java.util.function.Supplier;
import java.util.stream.Collectors;
import java.util.stream.Stream;

/**
 * The exchange of health, traffic and consumer lag between brokers, so that any broker can show the whole cluster.
 * Each broker also samples all brokers for its own history, which therefore survives the loss of the others.
 * Thread-safe.
 */
public final class StatusExchange {
    private static final String SERVICE = "status";

    /** Responds without problems, and does not measure the lag. A release without this service ignores its requests. */
    private static final String SAMPLE_SERVICE = "status-sample";

    private static final Duration TIMEOUT = Duration.ofSeconds(2);
    private static final int LAGS_MAX = 200;

    @SerialName("status.request")
    record StatusRequest(ActorRef<BrokerStatus> replyTo) implements JacksonSerializable {}

    /**
     * The status of one broker. The health and the lags are a few seconds old.
     *
     * @param lags the 200 largest lags of the consumer groups that the broker coordinates
     */
    @SerialName("status.response")
    public record BrokerStatus(HealthReport health, Traffic traffic, List<GroupLag> lags)
            implements JacksonSerializable {
        public BrokerStatus {
            lags = List.copyOf(lags);
        }
    }

    /** The lag of a consumer group in a topic. */
    public record GroupLag(String group, String topic, long records) {}

    private final ActorSystem<?> system;
    private final ActorRef<StatusRequest> local;
    private final TrafficHistory history = new TrafficHistory();

    /**
     * Starts the actors that report and sample, as children of the context's actor.
     *
     * @param brokers supplies the number of registered brokers
     */
    public StatusExchange(
            ActorContext<?> context,
            HealthService health,
            RequestMeters requests,
            GroupLagCache lags,
            IntSupplier brokers) {
        this.system = context.getSystem();
        this.local = serve(
                context, SERVICE, () -> new BrokerStatus(health.last(), requests.traffic(), largest(lags.latest())));
        var noHealth = new HealthReport(
                health.last().brokerId(), Instant.EPOCH, HealthReport.Status.OK, List.of(), HealthStatistics.NONE);
        ActorRef<StatusRequest> sampled = serve(
                context, SAMPLE_SERVICE, () -> new BrokerStatus(noHealth, requests.traffic(), largest(lags.cached())));
        Behavior<String> sampler = Behaviors.withTimers(timers -> {
            timers.startTimerWithFixedDelay("sample", Duration.ofMillis(TrafficHistory.INTERVAL_MILLIS));
            return Behaviors.receiveMessage(tick -> {
                if (history.isLagDue()) {
                    lags.latest();
                }
                sample(sampled, brokers.getAsInt());
                return Behaviors.same();
            });
        });
        // The sampler and the reporters have no state, so a restart loses only one sample or response.
        context.spawn(Behaviors.supervise(sampler).onFailure(SupervisorStrategy.restart()), "status-sampler");
    }

    private static ActorRef<StatusRequest> serve(ActorContext<?> context, String name, Supplier<BrokerStatus> status) {
        Behavior<StatusRequest> behavior = Behaviors.receiveMessage(request -> {
            request.replyTo().tell(status.get());
            return Behaviors.same();
        });
        ActorRef<StatusRequest> reporter = context.spawn(
                Behaviors.supervise(behavior).onFailure(SupervisorStrategy.restart()), name + "-reporter");
        PeerMessaging.of(context.getSystem()).register(name, StatusRequest.class, reporter::tell);
        return reporter;
    }

    private void sample(ActorRef<StatusRequest> own, int brokers) {
        long timeMillis = System.currentTimeMillis();
        var _ = collect(own, SAMPLE_SERVICE)
                .thenAccept(all -> history.add(
                        timeMillis,
                        brokers,
                        all.stream().collect(Collectors.toMap(it -> it.health().brokerId(), BrokerStatus::traffic)),
                        all.stream().flatMap(it -> it.lags().stream()).toList()));
    }

    public TrafficHistory history() {
        return history;
    }

    private static List<GroupLag> largest(Map<GroupLagCache.GroupTopic, Long> lags) {
        return lags.entrySet().stream()
                .map(lag -> new GroupLag(lag.getKey().group(), lag.getKey().topic(), lag.getValue()))
                .sorted(Comparator.comparingLong(GroupLag::records).reversed())
                .limit(LAGS_MAX)
                .toList();
    }

    /** Returns the status of each broker that responds within two seconds, ordered by id. */
    public CompletionStage<List<BrokerStatus>> collect() {
        return collect(local, SERVICE);
    }

    private CompletionStage<List<BrokerStatus>> collect(ActorRef<StatusRequest> own, String service) {
        var responses = Stream.concat(
                        Stream.of(own), PeerMessaging.of(system).<StatusRequest>refsTo(service).values().stream())
                .map(this::ask)
                .toList();
        return CompletableFuture.allOf(responses.toArray(CompletableFuture<?>[]::new))
                .thenApply(done -> responses.stream()
                        .flatMap(response -> response.join().stream())
                        .sorted(Comparator.comparingInt(
                                status -> status.health().brokerId()))
                        .toList());
    }

    private CompletableFuture<Optional<BrokerStatus>> ask(ActorRef<StatusRequest> reporter) {
        return PeerMessaging.of(system)
                .ask(reporter, StatusRequest::new, TIMEOUT)
                .handle((status, timeout) -> Optional.ofNullable(status))
                .toCompletableFuture();
    }
}
