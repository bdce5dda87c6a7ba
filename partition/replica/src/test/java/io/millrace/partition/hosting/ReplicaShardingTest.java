package io.millrace.partition.hosting;

import akka.actor.testkit.typed.javadsl.ActorTestKit;
import akka.actor.typed.javadsl.Behaviors;
import akka.cluster.typed.Cluster;
import akka.cluster.typed.Join;
import com.typesafe.config.ConfigFactory;
import io.millrace.partition.routing.ReplicaId;
import io.millrace.partition.routing.ReplicaMessage;
import io.millrace.testing.Await;
import java.util.Optional;
import java.util.concurrent.atomic.AtomicInteger;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;

@Tag("slow")
class ReplicaShardingTest {
    private final ActorTestKit kit = ActorTestKit.create(ConfigFactory.parseString(
                    """
            akka.actor.provider = cluster
            akka.cluster.roles = [broker-1]
            akka.remote.artery.canonical { hostname = 127.0.0.1, port = 0 }
            """)
            .withFallback(ConfigFactory.load()));

    @AfterEach
    void stop() {
        kit.shutdownTestKit();
    }

    @Test
    void directMessagesStartAReplicaAgainAfterItHasStopped() {
        Cluster cluster = Cluster.get(kit.system());
        cluster.manager().tell(Join.create(cluster.selfMember().address()));
        AtomicInteger starts = new AtomicInteger();
        // The first instance stops while it starts, and the others at their first message.
        var sharding = new ReplicaSharding(
                kit.system(),
                1,
                id -> Optional.of(Behaviors.<ReplicaMessage>setup(context -> starts.incrementAndGet() == 1
                        ? Behaviors.stopped()
                        : Behaviors.receiveMessage(any -> Behaviors.stopped()))));

        Await.until(
                "the third start",
                () -> sharding.sendDirectly(new ReplicaId("orders", 7, 0, 1), ReplicaMessage.Open.INSTANCE)
                        && starts.get() >= 3);
    }
}
