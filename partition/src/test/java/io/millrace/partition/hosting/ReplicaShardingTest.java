package io.millrace.partition.hosting;

import akka.actor.testkit.typed.javadsl.ActorTestKit;
import akka.actor.testkit.typed.javadsl.TestProbe;
import akka.actor.typed.javadsl.Behaviors;
import akka.cluster.typed.Cluster;
import akka.cluster.typed.Join;
import com.typesafe.config.ConfigFactory;
import io.millrace.partition.routing.ReplicaId;
import io.millrace.raft.RaftFixtures;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;

@Tag("slow")
class ReplicaShardingTest {
    private final ActorTestKit kit =
            ActorTestKit.create(ConfigFactory.parseString("""
            akka.actor.provider = cluster
            akka.cluster.roles = [broker-1]
            akka.remote.artery.canonical { hostname = 127.0.0.1, port = 0 }
            """).withFallback(ConfigFactory.load()));

    @AfterEach
    void stop() {
        kit.shutdownTestKit();
    }

    @Test
    void eachRunStartsOnceEvenIfItsPredecessorHasOnlyJustStopped() {
        Cluster cluster = Cluster.get(kit.system());
        cluster.manager().tell(Join.create(cluster.selfMember().address()));
        var sharding = new ReplicaSharding(kit.system(), 1);
        sharding.whenRunning().join();
        TestProbe<Integer> starts = kit.createTestProbe();

        for (int run = 0; run < 100; run++) {
            int number = run;
            sharding.start(new ReplicaId("orders", 7, 0, 1), Behaviors.setup(context -> {
                starts.getRef().tell(number);
                return Behaviors.stopped();
            }));
            sharding.repeatPendingStarts();
            starts.expectMessage(RaftFixtures.TIMEOUT, number);
        }
    }
}
