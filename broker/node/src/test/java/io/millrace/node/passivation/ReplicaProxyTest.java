package io.millrace.node.passivation;

import static org.assertj.core.api.Assertions.assertThat;

import akka.actor.Cancellable;
import akka.actor.testkit.typed.javadsl.TestInbox;
import io.millrace.partition.hosting.PassivationCheck;
import io.millrace.partition.metrics.LedPartitions;
import io.millrace.partition.replica.api.LeaderObserved;
import io.millrace.partition.replica.api.PartitionCommand;
import io.millrace.partition.replica.api.PartitionReply;
import io.millrace.partition.replica.api.ReadMode;
import io.millrace.partition.replica.api.ReplicaSummary;
import io.millrace.partition.replica.compaction.CompactionCheck;
import io.millrace.partition.replica.compaction.CompactionScheduler;
import io.millrace.partition.routing.ReplicaId;
import io.millrace.partition.routing.ReplicaMessage;
import io.millrace.raft.log.storage.DiskSpace;
import io.millrace.raft.model.LogPosition;
import io.millrace.raft.model.Payload;
import io.millrace.raft.passivation.IdleState;
import io.millrace.raft.passivation.MemberReport;
import io.millrace.raft.passivation.Passivation.WakeReason;
import java.util.ArrayList;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.OptionalInt;
import java.util.OptionalLong;
import java.util.concurrent.atomic.AtomicLong;
import org.junit.jupiter.api.Test;

/** The proxy of an advertised replica, with a broker whose clock and actors the test controls. */
class ReplicaProxyTest {
    private static final ReplicaId ID = new ReplicaId("t", 7, 0, 1);
    private static final LogPosition LAST = new LogPosition(9, 3);
    private static final MemberReport PASSIVE = new MemberReport(MemberReport.Kind.PASSIVE, LAST);
    private static final ReplicaSummary SUMMARY = new ReplicaSummary(
            new IdleState(LAST, 1, List.of(1, 2, 3)), 2, 5, 100, 0, 1_000, ReplicaSummary.NEVER, 1_000);

    private final FakeBroker broker = new FakeBroker();
    private final TestInbox<PartitionReply> client = TestInbox.create();
    private final TestInbox<ReplicaMessage> replica = TestInbox.create();
    private final ReplicaProxy proxy = new ReplicaProxy(ID, broker, Optional.of(SUMMARY));

    ReplicaProxyTest() {
        reportFromBoth(PASSIVE);
    }

    @Test
    void requestsWaitForTheElectionInOrderAndKeepTheirLeader() {
        List<PartitionCommand> requests = List.of(fetchAtEnd(), write(2), write(3));
        requests.forEach(proxy::tell);
        start();
        proxy.onLeaderObserved(new LeaderObserved(ID, 4, OptionalInt.empty(), Optional.empty(), List.of()));
        assertThat(replica.hasMessages()).isFalse();

        elect();

        assertThat(replica.getAllReceived()).isEqualTo(requests);
        assertThat(broker.observed).allMatch(it -> it.leaderRef().equals(Optional.of(proxy)));
        assertThat(broker.heldBytes).hasValue(0);
    }

    @Test
    void writeThatMeetsAStoppingReplicaWakesItAgain() {
        proxy.requestWake(WakeReason.CLIENT);
        start();
        elect();
        proxy.onChecked(broker.newCheck(Optional.empty()), Optional.of(SUMMARY.raft()));
        assertThat(((PassivationCheck) replica.receiveMessage()).stopAt()).contains(LAST);

        proxy.tell(write(1));
        assertThat(replica.hasMessages()).isFalse();
        proxy.onStopped(Optional.of(SUMMARY));
        start();
        elect();

        replica.expectMessage(write(1));
    }

    @Test
    void linearizableLookupNeedsALaterRoundButNoWakeUp() {
        proxy.tell(new PartitionCommand.GetOffsets(
                1, OptionalLong.empty(), ReadMode.LEADER.asLinearizable(), client.getRef()));
        proxy.onReport(2, PASSIVE, broker.round());
        assertThat(client.hasMessages()).isFalse();

        proxy.onReport(2, PASSIVE, broker.round() + 1);

        client.expectMessage(new PartitionReply.Offsets(1, 2, 5, 5, Optional.empty()));
        assertThat(proxy.wake()).isFalse();
    }

    @Test
    void writeThatCannotWakeInTimeIsNotSentAgainByItsRouter() {
        proxy.tell(write(1));
        broker.advance(10_000);
        assertThat(client.receiveMessage()).isInstanceOf(PartitionReply.Overloaded.class);
    }

    @Test
    void replicaWithoutAMajorityEndsItsFetchesAndPostponesItsCleanup() {
        proxy.tell(fetchAtEnd());
        reportFromBoth(MemberReport.UNKNOWN);
        assertThat(client.receiveMessage()).isInstanceOf(PartitionReply.NotLeader.class);
        proxy.wakeIfCleanupIsDue(1_000, DiskSpace.NORMAL, OptionalLong.of(1));
        assertThat(proxy.wake()).isFalse();

        reportFromBoth(PASSIVE);
        proxy.wakeIfCleanupIsDue(999, DiskSpace.NORMAL, OptionalLong.of(0));
        assertThat(proxy.wake()).isFalse();
        proxy.wakeIfCleanupIsDue(1_000, DiskSpace.NORMAL, OptionalLong.of(0));
        assertThat(proxy.wake()).isTrue();
    }

    @Test
    void replicaThatFailsToWakeGetsItsRequestsAtOnce() {
        proxy.tell(write(1));
        start();
        proxy.onFailed();
        replica.expectMessage(write(1));
        assertThat(broker.led.find(ID)).isEmpty();
    }

    @Test
    void stoppingBrokerLetsTheNextReplicaBeAdvertised() {
        proxy.tell(new PartitionCommand.TransferLeadership(1, OptionalInt.empty(), client.getRef()));
        assertThat(proxy.report()).isEqualTo(MemberReport.UNKNOWN);
        assertThat(broker.led.find(ID)).isEmpty();
        assertThat(proxy.wake()).isFalse();
    }

    @Test
    void deletedReplicaReportsNothingMore() {
        proxy.tell(write(1));
        assertThat(proxy.wake()).isTrue();
        broker.brokers = List.of();
        broker.observed.clear();
        proxy.remove();
        broker.advance(10_000);
        assertThat(broker.observed).isEmpty();
        assertThat(client.getAllReceived()).hasSize(1);
    }

    private void reportFromBoth(MemberReport report) {
        proxy.onReport(2, report, 1);
        proxy.onReport(3, report, 1);
    }

    private void start() {
        assertThat(proxy.wake()).isTrue();
        proxy.onStarted(replica.getRef(), replica.getRef());
    }

    private void elect() {
        proxy.onLeaderObserved(new LeaderObserved(
                ID, 4, OptionalInt.of(1), Optional.of(replica.getRef().narrow()), List.of(1, 2)));
    }

    private PartitionCommand write(long id) {
        return new PartitionCommand.Produce(id, Payload.EMPTY, 1, client.getRef());
    }

    private PartitionCommand fetchAtEnd() {
        return new PartitionCommand.Fetch(1, SUMMARY.endOffset(), 100, 1, 500, client.getRef());
    }

    private static final class FakeBroker implements ProxyContext {
        final List<LeaderObserved> observed = new ArrayList<>();
        final LedPartitions led = new LedPartitions();
        final AtomicLong heldBytes = new AtomicLong();
        final Map<Runnable, Long> timers = new LinkedHashMap<>();
        List<Integer> brokers = List.of(1, 2, 3);
        long nowMillis;

        void advance(long millis) {
            nowMillis += millis;
            List<Runnable> due = timers.entrySet().stream()
                    .filter(it -> it.getValue() <= nowMillis)
                    .map(Map.Entry::getKey)
                    .toList();
            due.forEach(timers::remove);
            due.forEach(Runnable::run);
        }

        @Override
        public long nowMillis() {
            return nowMillis;
        }

        @Override
        public boolean isBrokerStopping() {
            return true;
        }

        @Override
        public Cancellable schedule(long delayMillis, Runnable task) {
            timers.put(task, nowMillis + delayMillis);
            return Cancellable.alreadyCancelled();
        }

        @Override
        public AtomicLong heldBytes() {
            return heldBytes;
        }

        @Override
        public LedPartitions ledPartitions() {
            return led;
        }

        @Override
        public void observe(LeaderObserved leader) {
            observed.add(leader);
        }

        @Override
        public Integer leaderOf(ReplicaId id) {
            return 1;
        }

        @Override
        public List<Integer> brokersOf(ReplicaId id) {
            return brokers;
        }

        @Override
        public boolean isEligible(ReplicaId id) {
            return true;
        }

        @Override
        public boolean mayOpen(ReplicaId id, boolean forPeer) {
            return true;
        }

        @Override
        public boolean start(ReplicaId id, ReplicaMessage message) {
            return true;
        }

        @Override
        public PassivationCheck newCheck(Optional<LogPosition> stopAt) {
            var cleaner = new CompactionScheduler(new CompactionScheduler.Settings(1_024, 1), () -> 1, () -> 1);
            return new PassivationCheck(new CompactionCheck(cleaner, 1), 0, stopAt);
        }

        @Override
        public void report(ReplicaProxy changed) {}

        @Override
        public long round() {
            return 5;
        }

        @Override
        public void requestWake(ReplicaProxy passive, WakeReason reason) {}

        @Override
        public void onWoken(ReplicaProxy woken) {}

        @Override
        public void onRunning(ReplicaProxy changed, boolean isRunning) {}
    }
}
