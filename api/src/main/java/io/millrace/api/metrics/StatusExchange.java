package io.millrace.api.metrics;

import akka.actor.typed.ActorRef;
import akka.actor.typed.ActorSystem;
import akka.actor.typed.Behavior;
import akka.actor.typed.SupervisorStrategy;
import akka.actor.typed.javadsl.ActorContext;
import akka.actor.typed.javadsl.Behaviors;
import io.millrace.api.health.HealthReport;
import io.millrace.api.health.HealthService;
import io.millrace.coordinator.group.GroupLagCache;
import io.millrace.partition.raft.transport.PeerMessaging;
import io.millrace.partition.serialization.JacksonSerializable;
import io.millrace.partition.serialization.SerialName;
import java.time.Duration;
import java.util.Comparator;
import java.util.List;
import java.util.Optional;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.CompletionStage;
import java.util.stream.Stream;

/**
 * The exchange of health, traffic and consumer lag between brokers, so that any broker can show the whole cluster.
 * Nothing is sent until a caller asks. Thread-safe.
 */
public final class StatusExchange {
    private static final String SERVICE = "status";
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

    /** Starts the actor that reports this broker's status, as a child of the context's actor. */
    public StatusExchange(ActorContext<?> context, HealthService health, RequestMeters requests, GroupLagCache lags) {
        this.system = context.getSystem();
        Behavior<StatusRequest> reporter = Behaviors.receiveMessage(request -> {
            request.replyTo().tell(new BrokerStatus(health.last(), requests.traffic(), largest(lags)));
            return Behaviors.same();
        });
        this.local =
                context.spawn(Behaviors.supervise(reporter).onFailure(SupervisorStrategy.resume()), "status-reporter");
        PeerMessaging.of(system).register(SERVICE, StatusRequest.class, local::tell);
    }

    private static List<GroupLag> largest(GroupLagCache lags) {
        return lags.latest().entrySet().stream()
                .map(lag -> new GroupLag(lag.getKey().group(), lag.getKey().topic(), lag.getValue()))
                .sorted(Comparator.comparingLong(GroupLag::records).reversed())
                .limit(LAGS_MAX)
                .toList();
    }

    /** Returns the status of each broker that responds within two seconds, ordered by id. */
    public CompletionStage<List<BrokerStatus>> collect() {
        var responses = Stream.concat(
                        Stream.of(local), PeerMessaging.of(system).<StatusRequest>refsTo(SERVICE).values().stream())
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
