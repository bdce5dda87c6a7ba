package io.millrace.node.routing;

import static java.util.function.Function.identity;
import static java.util.stream.Collectors.toMap;
import static org.assertj.core.api.Assertions.assertThat;

import akka.actor.testkit.typed.javadsl.ActorTestKit;
import akka.actor.testkit.typed.javadsl.ManualTime;
import akka.actor.testkit.typed.javadsl.TestProbe;
import akka.actor.typed.ActorRef;
import com.typesafe.config.ConfigFactory;
import io.millrace.common.dispatch.Tenant;
import io.millrace.partition.replica.api.PartitionCommand.GetStatus;
import io.millrace.partition.replica.api.PartitionReply;
import io.millrace.partition.replica.api.PartitionStatus;
import io.millrace.partition.routing.PeerRouter;
import io.millrace.partition.routing.ReplicaId;
import io.millrace.partition.routing.ReplicaMessage;
import java.time.Duration;
import java.util.ArrayList;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.Set;
import java.util.concurrent.BlockingQueue;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.ConcurrentHashMap;
import java.util.concurrent.LinkedBlockingQueue;
import java.util.function.Supplier;
import java.util.stream.IntStream;
import java.util.stream.Stream;
import org.junit.jupiter.api.AfterAll;
import org.junit.jupiter.api.Test;

/** Tests the inspector in a cluster in which broker 3 is unreachable. */
class ReplicaInspectorTest {
    private static final ActorTestKit KIT = ActorTestKit.create(
            ManualTime.config().withFallback(ConfigFactory.parseString("akka.actor.provider = local")));
    private static final ManualTime TIME = ManualTime.get(KIT.system());
    private static final Duration TIMEOUT = Duration.ofSeconds(3);

    private record Query(ReplicaId replica, GetStatus request) {
        void respond() {
            request.replyTo()
                    .tell(new PartitionReply.Status(
                            request.requestId(), PartitionStatus.notRunning(replica, "RUNNING", null, 1)));
        }
    }

    private final TestProbe<Query> queries = KIT.createTestProbe();
    private final ActorRef<ReplicaInspector.Command> inspector = KIT.spawn(ReplicaInspector.create(new PeerRouter() {
        @Override
        public boolean send(ReplicaId to, ReplicaMessage message) {
            if (isReachable(to.brokerId())) {
                queries.ref().tell(new Query(to, (GetStatus) message));
            }
            return isReachable(to.brokerId());
        }

        @Override
        public boolean isReachable(int brokerId) {
            return brokerId != 3;
        }
    }));

    @AfterAll
    static void stop() {
        KIT.shutdownTestKit();
    }

    private static List<ReplicaId> partitionsOn(int broker, int count) {
        return IntStream.range(0, count)
                .mapToObj(partition -> new ReplicaId("orders", 17, partition, broker))
                .toList();
    }

    private CompletableFuture<Map<ReplicaId, Optional<PartitionStatus>>> inspect(List<ReplicaId> replicas) {
        CompletableFuture<Map<ReplicaId, Optional<PartitionStatus>>> result = new CompletableFuture<>();
        inspector.tell(new ReplicaInspector.Inspect(replicas, TIMEOUT, result));
        return result;
    }

    @Test
    void queriesInFlightAreLimitedPerBroker() {
        List<ReplicaId> replicas = Stream.concat(partitionsOn(1, 3_000).stream(), partitionsOn(2, 3_000).stream())
                .toList();
        CompletableFuture<Map<ReplicaId, Optional<PartitionStatus>>> result = inspect(replicas);

        Map<Integer, Integer> inFlightByBroker = new HashMap<>();
        List<Query> first = queries.receiveSeveralMessages(2 * ReplicaInspector.IN_FLIGHT_MAX);
        first.forEach(query -> inFlightByBroker.merge(query.replica().brokerId(), 1, Integer::sum));
        assertThat(inFlightByBroker)
                .isEqualTo(Map.of(1, ReplicaInspector.IN_FLIGHT_MAX, 2, ReplicaInspector.IN_FLIGHT_MAX));
        queries.expectNoMessage();
        first.forEach(Query::respond);
        for (int responded = first.size(); responded < replicas.size(); responded++) {
            queries.receiveMessage().respond();
        }

        assertThat(result.join())
                .isEqualTo(replicas.stream()
                        .collect(toMap(
                                identity(), id -> Optional.of(PartitionStatus.notRunning(id, "RUNNING", null, 1)))));
    }

    @Test
    void unresponsiveBrokerDoesNotBlockOthersAndTimeoutReturnsPartialResult() {
        int many = 2 * ReplicaInspector.IN_FLIGHT_MAX;
        List<ReplicaId> replicas = new ArrayList<>(partitionsOn(1, many));
        replicas.addAll(partitionsOn(2, many));
        replicas.addAll(partitionsOn(3, many));
        CompletableFuture<Map<ReplicaId, Optional<PartitionStatus>>> result = inspect(replicas);
        for (int request = 0; request < many + ReplicaInspector.IN_FLIGHT_MAX; request++) {
            Query query = queries.receiveMessage();
            if (query.replica().brokerId() == 1) {
                query.respond();
            }
        }

        TIME.timePasses(TIMEOUT);

        assertThat(result.join())
                .hasSize(3 * many)
                .allSatisfy((replica, status) -> assertThat(status.isPresent()).isEqualTo(replica.brokerId() == 1));
    }

    @Test
    void unreachableOrEmptyInspectionCompletesImmediately() {
        assertThat(inspect(partitionsOn(3, 1_000)).join())
                .hasSize(1_000)
                .allSatisfy((replica, status) -> assertThat(status).isEmpty());
        assertThat(inspect(List.of()).join()).isEmpty();
    }

    @Test
    void clientsShareTheInspectionsAndContinueAsTheirTenant() throws InterruptedException {
        BlockingQueue<Runnable> tasks = new LinkedBlockingQueue<>();
        Set<Tenant> tenants = ConcurrentHashMap.newKeySet();
        var service =
                new InspectionClient(new LeaderView(), KIT.system().deadLetters(), inspector, behavior -> {}, task -> {
                    tenants.add(Tenant.current());
                    tasks.add(task);
                });
        Supplier<Boolean> admitted = () -> !service.inspectForClient(100_000, List::of, TIMEOUT)
                .toCompletableFuture()
                .isDone();
        Tenant eve = new Tenant("eve");
        Tenant bob = new Tenant("bob");

        assertThat(Stream.of(eve, eve, eve, eve, bob).map(tenant -> tenant.call(admitted)))
                .containsExactly(true, true, true, false, true);
        for (int i = 0; i < 4; i++) {
            tasks.take().run();
        }
        assertThat(tenants).containsOnly(eve, bob);
        assertThat(service.usage().used()).isZero();
    }
}
