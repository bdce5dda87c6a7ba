package io.millrace.partition.raft.runtime;

import akka.actor.testkit.typed.javadsl.ActorTestKit;
import akka.actor.testkit.typed.javadsl.TestProbe;
import io.millrace.partition.replica.ReplicaGroup;
import java.util.Set;
import org.junit.jupiter.api.AfterAll;
import org.junit.jupiter.api.Test;

/** Tests that a quiesced member is notified once, and only about the brokers it watches. */
class BrokerReachabilityWatcherTest {
    private static final ActorTestKit KIT = ActorTestKit.create("watchers", ReplicaGroup.CONFIG);

    private final BrokerReachabilityWatcher watcher = new BrokerReachabilityWatcher();
    private final TestProbe<RaftCommand> member = KIT.createTestProbe();
    private final TestProbe<RaftCommand> other = KIT.createTestProbe();

    @AfterAll
    static void stopSystem() {
        KIT.shutdownTestKit();
    }

    @Test
    void onlyWatchersOfTheBrokerAreNotified() {
        watcher.watch(member.getRef(), Set.of(1, 2), Set.of());
        watcher.watch(other.getRef(), Set.of(3), Set.of());
        watcher.unreachable(2);
        member.expectMessage(new RaftCommand.BrokerUnreachable(2));
        other.expectNoMessage();
    }

    @Test
    void watcherIsNotifiedOnlyOnce() {
        watcher.watch(member.getRef(), Set.of(1, 2), Set.of());
        watcher.unreachable(2);
        watcher.unreachable(1);
        watcher.reachable(2);
        watcher.unreachable(2);
        member.expectMessage(new RaftCommand.BrokerUnreachable(2));
        member.expectNoMessage();
    }

    @Test
    void watchingAnAlreadyUnreachableBrokerNotifiesImmediately() {
        watcher.unreachable(2);
        watcher.watch(member.getRef(), Set.of(1, 2), Set.of());
        member.expectMessage(new RaftCommand.BrokerUnreachable(2));
    }

    @Test
    void unregisteredMemberIsNotNotified() {
        watcher.watch(member.getRef(), Set.of(1, 2), Set.of());
        watcher.watch(member.getRef(), Set.of(), Set.of());
        watcher.unreachable(2);
        member.expectNoMessage();
    }

    @Test
    void latestRegistrationReplacesEarlierOnes() {
        watcher.watch(member.getRef(), Set.of(1), Set.of());
        watcher.watch(member.getRef(), Set.of(2), Set.of());
        watcher.unreachable(1);
        watcher.unreachable(2);
        member.expectMessage(new RaftCommand.BrokerUnreachable(2));
        member.expectNoMessage();
    }

    @Test
    void watcherIsNotifiedWhenAnAbsentBrokerReturns() {
        watcher.unreachable(2);
        watcher.watch(member.getRef(), Set.of(1), Set.of(2));
        watcher.watch(other.getRef(), Set.of(1), Set.of(3));
        watcher.unreachable(2);
        watcher.reachable(2);
        member.expectMessage(new RaftCommand.BrokerReachable(2));
        other.expectNoMessage();
        watcher.watch(member.getRef(), Set.of(1), Set.of(2));
        member.expectMessage(new RaftCommand.BrokerReachable(2));
    }
}
