package io.millrace.node.replicas;

import static org.assertj.core.api.Assertions.assertThat;

import akka.actor.testkit.typed.javadsl.ActorTestKit;
import akka.actor.testkit.typed.javadsl.TestProbe;
import com.typesafe.config.ConfigFactory;
import io.millrace.partition.replica.api.PartitionCommand.TransferLeadership;
import io.millrace.partition.replica.api.PartitionReply;
import io.millrace.partition.replica.api.TransferFailure;
import io.millrace.partition.routing.PeerRouter;
import io.millrace.partition.routing.ReplicaId;
import io.millrace.partition.routing.ReplicaMessage;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.OptionalInt;
import java.util.concurrent.CompletableFuture;
import java.util.stream.IntStream;
import org.junit.jupiter.api.AfterAll;
import org.junit.jupiter.api.Test;

/** Tests the drain of a broker whose replicas are replaced by a probe. */
class LeadershipDrainTest {
    private static final ActorTestKit KIT =
            ActorTestKit.create(ConfigFactory.parseString("akka.actor.provider = local"));
    private static final Duration LONG = Duration.ofMinutes(5);

    private final TestProbe<ReplicaMessage> replicas = KIT.createTestProbe();
    private final CompletableFuture<LeadershipDrain.Result> done = new CompletableFuture<>();
    private volatile List<ReplicaId> led = List.of();

    @AfterAll
    static void stop() {
        KIT.shutdownTestKit();
    }

    private final class ProbeRouter implements PeerRouter {
        @Override
        public boolean send(ReplicaId to, ReplicaMessage message) {
            replicas.getRef().tell(message);
            return true;
        }

        @Override
        public boolean isReachable(int brokerId) {
            return true;
        }
    }

    private static List<ReplicaId> partitions(int from, int to) {
        return IntStream.range(from, to)
                .mapToObj(partition -> new ReplicaId("orders", 17, partition, 1))
                .toList();
    }

    private void startDrain(Duration timeout) {
        KIT.spawn(LeadershipDrain.create(() -> led, new ProbeRouter(), timeout, done));
    }

    private TransferLeadership next() {
        TransferLeadership request = replicas.expectMessageClass(TransferLeadership.class);
        assertThat(request.target()).isEmpty();
        return request;
    }

    private static void completeTransfer(TransferLeadership request) {
        request.replyTo().tell(new PartitionReply.LeadershipTransferred(request.requestId(), 2));
    }

    @Test
    void limitsConcurrentTransfers() {
        led = partitions(0, LeadershipDrain.PARALLELISM + 2);
        startDrain(LONG);
        List<TransferLeadership> first = new ArrayList<>();
        for (int i = 0; i < LeadershipDrain.PARALLELISM; i++) {
            first.add(next());
        }
        replicas.expectNoMessage(Duration.ZERO);
        completeTransfer(first.get(0));
        completeTransfer(next());
        next().replyTo().tell(new PartitionReply.TransferFailed(1, TransferFailure.NO_ELIGIBLE_REPLICA));
        first.subList(1, first.size()).forEach(LeadershipDrainTest::completeTransfer);
        assertThat(done.join()).isEqualTo(new LeadershipDrain.Result(LeadershipDrain.PARALLELISM + 1, 1));
    }

    @Test
    void rechecksLeadersAtEndAndTriesEachOnlyOnce() {
        led = partitions(0, 2);
        startDrain(LONG);
        TransferLeadership first = next();
        TransferLeadership second = next();
        led = partitions(1, 3);
        completeTransfer(first);
        second.replyTo().tell(new PartitionReply.NotLeader(second.requestId(), OptionalInt.of(3)));
        completeTransfer(next());
        assertThat(done.join()).isEqualTo(new LeadershipDrain.Result(2, 0));
    }

    @Test
    void finishesAtTimeoutIfReplicasDoNotRespond() {
        led = partitions(0, LeadershipDrain.PARALLELISM + 5);
        startDrain(Duration.ofMillis(50));
        assertThat(done.join()).isEqualTo(new LeadershipDrain.Result(0, LeadershipDrain.PARALLELISM + 5));
    }

    @Test
    void finishesImmediatelyWithoutLeaders() {
        startDrain(LONG);
        assertThat(done.join()).isEqualTo(new LeadershipDrain.Result(0, 0));
    }
}
