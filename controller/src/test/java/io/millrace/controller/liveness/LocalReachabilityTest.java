package io.millrace.controller.liveness;

import akka.actor.testkit.typed.javadsl.ActorTestKit;
import akka.actor.testkit.typed.javadsl.TestProbe;
import akka.actor.typed.ActorRef;
import akka.cluster.ClusterEvent;
import akka.cluster.Member;
import akka.cluster.typed.Cluster;
import com.typesafe.config.ConfigFactory;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.Test;

class LocalReachabilityTest {
    private final ActorTestKit kit = ActorTestKit.create(ConfigFactory.parseString(
                    """
            akka.actor.provider = cluster
            akka.remote.artery.canonical { hostname = "127.0.0.1", port = 0 }
            akka.actor.testkit.typed.single-expect-default = 60 s
            """)
            .withFallback(ConfigFactory.load()));
    private final TestProbe<ClusterEvent.ClusterDomainEvent> subscriber = kit.createTestProbe();
    private volatile boolean responding = true;

    @AfterEach
    void stop() {
        kit.shutdownTestKit();
    }

    @Test
    void memberThatOnlyOthersCannotReachStaysReachable() {
        Member member = Cluster.get(kit.system()).selfMember();
        ClusterEvent.ClusterDomainEvent marker = new ClusterEvent.MemberRemoved(member, member.status());
        ActorRef<Object> filter = kit.spawn(LocalReachability.create(address -> responding, subscriber.ref()));

        filter.tell(new ClusterEvent.UnreachableMember(member));
        filter.tell(marker);
        subscriber.expectMessage(marker);

        filter.tell(new ClusterEvent.UnreachableMember(member));
        responding = false;
        subscriber.expectMessage(new ClusterEvent.UnreachableMember(member));
        responding = true;
        subscriber.expectMessage(new ClusterEvent.ReachableMember(member));
    }
}
