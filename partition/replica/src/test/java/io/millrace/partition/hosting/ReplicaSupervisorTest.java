package io.millrace.partition.hosting;

import static org.assertj.core.api.Assertions.assertThat;

import akka.actor.testkit.typed.javadsl.ActorTestKit;
import akka.actor.testkit.typed.javadsl.TestProbe;
import akka.actor.typed.ActorRef;
import akka.actor.typed.Behavior;
import akka.actor.typed.javadsl.Behaviors;
import io.millrace.partition.routing.ReplicaMessage;
import io.millrace.raft.RaftFixtures;
import io.millrace.testing.Await;
import java.util.ArrayList;
import java.util.List;
import java.util.concurrent.atomic.AtomicInteger;
import org.junit.jupiter.api.AfterAll;
import org.junit.jupiter.api.Test;

/** Tests that no request is lost while a replica restarts. */
class ReplicaSupervisorTest {
    private static final ActorTestKit KIT = ActorTestKit.create("supervised", RaftFixtures.CONFIG);

    /** The number of replica instances started so far. */
    private final AtomicInteger instances = new AtomicInteger();

    private final TestProbe<Integer> responses = KIT.createTestProbe();
    private final ActorRef<ReplicaMessage> replica =
            KIT.spawn(ReplicaSupervisor.create(() -> 0, () -> {}, observed -> {}, instanceContext -> new FakeReplica(
                            instanceContext, instances.incrementAndGet())
                    .behavior()));

    private enum Ask implements ReplicaMessage {
        INSTANCE
    }

    private enum Restart implements ReplicaMessage {
        INSTANCE
    }

    private final class FakeReplica {
        private final ReplicaSupervisor.InstanceContext instanceContext;
        private final int number;

        FakeReplica(ReplicaSupervisor.InstanceContext instanceContext, int number) {
            this.instanceContext = instanceContext;
            this.number = number;
        }

        Behavior<ReplicaMessage> behavior() {
            return Behaviors.setup(actor -> Behaviors.receive(ReplicaMessage.class)
                    .onMessageEquals(Ask.INSTANCE, () -> {
                        responses.getRef().tell(number);
                        return Behaviors.same();
                    })
                    .onMessageEquals(Restart.INSTANCE, () -> {
                        instanceContext.supervisor().tell(new ReplicaSupervisor.RestartRequest(actor.getSelf()));
                        return Behaviors.same();
                    })
                    .onMessageEquals(ReplicaMessage.Stop.INSTANCE, Behaviors::stopped)
                    .onMessageEquals(ReplicaMessage.Delete.INSTANCE, Behaviors::stopped)
                    .build());
        }
    }

    @AfterAll
    static void stopSystem() {
        KIT.shutdownTestKit();
    }

    @Test
    void requestsDuringARestartGetAResponse() {
        List<Integer> received = new ArrayList<>();
        for (int i = 0; i < 10; i++) {
            replica.tell(Ask.INSTANCE);
            replica.tell(Restart.INSTANCE);
            replica.tell(Ask.INSTANCE);
        }
        responses.receiveSeveralMessages(20).forEach(received::add);
        replica.tell(Restart.INSTANCE);
        Await.untilAsserted(() -> {
            replica.tell(Ask.INSTANCE);
            assertThat(responses.receiveMessage()).isEqualTo(instances.get()).isGreaterThan(1);
        });
        assertThat(received).contains(1).isSorted();
    }

    @Test
    void deletedReplicaIsNotRestarted() {
        replica.tell(Restart.INSTANCE);
        replica.tell(ReplicaMessage.Delete.INSTANCE);
        responses.expectTerminated(replica);
    }
}
