package io.millrace.broker.group;

import static org.assertj.core.api.Assertions.assertThat;

import akka.actor.testkit.typed.javadsl.ActorTestKit;
import akka.actor.testkit.typed.javadsl.ManualTime;
import akka.actor.testkit.typed.javadsl.TestProbe;
import akka.actor.typed.ActorRef;
import ch.qos.logback.classic.Logger;
import ch.qos.logback.classic.spi.ILoggingEvent;
import ch.qos.logback.core.read.ListAppender;
import com.typesafe.config.ConfigFactory;
import io.millrace.broker.Failure;
import io.millrace.broker.group.assign.Assignors;
import io.millrace.broker.group.state.Committed;
import io.millrace.broker.group.state.GroupCommand;
import io.millrace.broker.group.state.GroupMachine;
import io.millrace.broker.group.state.GroupReply;
import io.millrace.broker.group.state.Membership;
import io.millrace.broker.routing.PartitionKey;
import io.millrace.controller.CaughtUpView;
import io.millrace.controller.MetadataView;
import io.millrace.controller.metadata.ClusterMetadata;
import io.millrace.controller.metadata.TopicMetadata;
import io.millrace.partition.raft.Payload;
import io.millrace.partition.replica.LogSlice;
import io.millrace.partition.replica.PartitionCommand;
import io.millrace.partition.replica.PartitionReply;
import io.millrace.partition.replica.ReplicaId;
import io.millrace.partition.replica.ReplicaMessage;
import io.millrace.protocol.record.RecordBatches;
import java.time.Duration;
import java.util.Collections;
import java.util.List;
import java.util.Optional;
import java.util.OptionalInt;
import java.util.Set;
import java.util.TreeMap;
import java.util.TreeSet;
import java.util.UUID;
import java.util.concurrent.atomic.AtomicInteger;
import org.junit.jupiter.api.AfterAll;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.Test;
import org.slf4j.LoggerFactory;
import org.slf4j.event.KeyValuePair;

/** Tests a coordinator with a probe as its partition and a manual clock. */
class GroupCoordinatorTest {
    private static final ActorTestKit KIT = ActorTestKit.create(
            ManualTime.config().withFallback(ConfigFactory.parseString("akka.actor.provider = local")));
    private static final ManualTime TIME = ManualTime.get(KIT.system());
    private static final ReplicaId REPLICA = new ReplicaId("__groups", 5, 0, 1);
    private static final long TERM = 7;
    private static final String GROUP = "g";
    private static final long SESSION = 30_000;

    private final TestProbe<PartitionCommand> partition = KIT.createTestProbe();
    private final TestProbe<PartitionReply> client = KIT.createTestProbe();
    private final MetadataView view = CaughtUpView.of(metadata());
    private final AtomicInteger ready = new AtomicInteger();
    private long nowMillis = 1_000;
    private long checkpointBytes = 1 << 20;
    private long lastRequest;
    private ActorRef<ReplicaMessage> coordinator = KIT.system().deadLetters();

    @AfterEach
    void stopCoordinator() {
        KIT.stop(coordinator);
    }

    @AfterAll
    static void shutDown() {
        KIT.shutdownTestKit();
    }

    private static ClusterMetadata metadata() {
        TreeMap<String, TopicMetadata> topics = new TreeMap<>();
        topics.put("t", new TopicMetadata("t", 7, new UUID(0, 1), 1, List.of(List.of(1), List.of(1))));
        return new ClusterMetadata(Optional.of("c"), 1, OptionalInt.of(1), new TreeMap<>(), new TreeSet<>(), topics, 9);
    }

    private void start() {
        coordinator = KIT.spawn(GroupCoordinator.create(
                REPLICA,
                TERM,
                partition.ref(),
                new GroupCoordinatorSettings(
                        new GroupMachine.Limits(100, 10, 1_000_000_000L, 2_000),
                        Assignors.builtIn(),
                        view,
                        () -> nowMillis,
                        () -> 0,
                        checkpointBytes),
                ready::incrementAndGet));
    }

    /** Starts the coordinator on an empty log. */
    private void startEmpty() {
        start();
        PartitionCommand.GetOffsets asked = partition.expectMessageClass(PartitionCommand.GetOffsets.class);
        asked.replyTo().tell(new PartitionReply.Offsets(asked.requestId(), 0, 0, Optional.empty()));
    }

    private void pass(long millis) {
        nowMillis += millis;
        TIME.timePasses(Duration.ofMillis(millis));
    }

    private long ask(GroupCommand command, long waitMillis) {
        coordinator.tell(
                new PartitionCommand.Coordinate(++lastRequest, GroupJson.encode(command), waitMillis, client.ref()));
        return lastRequest;
    }

    private static GroupCommand joining(String member) {
        return new GroupCommand.Heartbeat(
                GROUP,
                member,
                0,
                Optional.of(new Membership(new TreeSet<>(Set.of("t")), "", "", "", "", SESSION, 300_000)),
                Set.of());
    }

    private static GroupCommand beat(String member, GroupReply.Assigned last) {
        return new GroupCommand.Heartbeat(
                GROUP, member, last.memberEpoch(), Optional.empty(), new TreeSet<>(last.assignment()));
    }

    private static GroupCommand commit(long offset) {
        return new GroupCommand.Commit(
                "standalone",
                "",
                0,
                List.of(new GroupCommand.PartitionOffset(new PartitionKey(7, 0), "t", new Committed(offset, ""))),
                false);
    }

    private PartitionCommand.Produce written() {
        PartitionCommand.ProduceInTerm write = partition.expectMessageClass(PartitionCommand.ProduceInTerm.class);
        assertThat(write.term()).isEqualTo(TERM);
        return write.produce();
    }

    private static void commit(PartitionCommand.Produce write, long offset) {
        write.replyTo().tell(new PartitionReply.Produced(write.requestId(), offset, write.recordCount(), false));
    }

    private <T extends GroupReply> T answer(long request, Class<T> type) {
        PartitionReply.Coordinated reply = client.expectMessageClass(PartitionReply.Coordinated.class);
        assertThat(reply.requestId()).isEqualTo(request);
        return type.cast(GroupJson.decodeReply(reply.answer()));
    }

    private GroupReply.Assigned join(String member) {
        long request = ask(joining(member), 0);
        commit(written(), 0);
        return answer(request, GroupReply.Assigned.class);
    }

    @Test
    void responsesWaitForCommit() {
        startEmpty();
        long joins = ask(joining("a"), 0);
        PartitionCommand.Produce write = written();
        long describes = ask(new GroupCommand.Describe(GROUP), 0);
        client.expectNoMessage(Duration.ZERO);

        commit(write, 0);

        assertThat(answer(joins, GroupReply.Assigned.class).assignment()).hasSize(2);
        assertThat(answer(describes, GroupReply.Described.class).members()).containsKey("a");
        assertThat(ready).hasValue(1);
    }

    @Test
    void logLineIncludesTermAndReplica() {
        ListAppender<ILoggingEvent> lines = new ListAppender<>();
        lines.start();
        Logger logger = (Logger) LoggerFactory.getLogger(GroupCoordinator.class);
        logger.addAppender(lines);
        startEmpty();
        join("a");
        logger.detachAppender(lines);

        assertThat(lines.list).singleElement().satisfies(line -> {
            assertThat(line.getKeyValuePairs()).containsExactly(new KeyValuePair("term", TERM));
            assertThat(line.getArgumentArray()).contains(REPLICA);
        });
    }

    @Test
    void decisionsDuringWriteAreBatched() {
        startEmpty();
        long first = ask(commit(1), 0);
        PartitionCommand.Produce write = written();
        long[] more = new long[50];
        for (int i = 0; i < more.length; i++) {
            more[i] = ask(commit(2 + i), 0);
        }
        partition.expectNoMessage(Duration.ZERO);
        commit(write, 0);
        answer(first, GroupReply.OffsetsCommitted.class);

        PartitionCommand.Produce together = written();
        assertThat(together.recordCount()).isEqualTo(50);
        commit(together, 2);
        for (long one : more) {
            answer(one, GroupReply.OffsetsCommitted.class);
        }
    }

    /** A topic deletion changes all subscribed groups at once, which may exceed the replication message limit. */
    @Test
    void changeToManyGroupsIsSplitIntoSeveralWrites() {
        checkpointBytes = 1 << 30;
        int partitions = 1_000;
        TreeMap<String, TopicMetadata> topics = new TreeMap<>();
        topics.put("t", new TopicMetadata("t", 7, new UUID(0, 1), 1, Collections.nCopies(partitions, List.of(1))));
        CaughtUpView.change(
                view,
                new ClusterMetadata(
                        Optional.of("c"), 1, OptionalInt.of(1), new TreeMap<>(), new TreeSet<>(), topics, 9));
        startEmpty();
        for (int group = 0; group < 20; group++) {
            GroupCommand.Heartbeat joins = (GroupCommand.Heartbeat) joining("a");
            long request =
                    ask(new GroupCommand.Heartbeat("group-" + group, "a", 0, joins.membership(), joins.owned()), 0);
            commit(written(), group);
            answer(request, GroupReply.Assigned.class);
        }
        CaughtUpView.change(
                view,
                new ClusterMetadata(
                        Optional.of("c"), 1, OptionalInt.of(1), new TreeMap<>(), new TreeSet<>(), new TreeMap<>(), 10));
        PartitionCommand.Produce first = written();
        assertThat(first.batches().sizeBytes()).isLessThan(600 << 10);
        commit(first, 100);
        commit(written(), 200);
    }

    @Test
    void newCoordinatorLoadsStateFromLog() {
        startEmpty();
        long request = ask(commit(5), 0);
        Payload log = written().batches();
        KIT.stop(coordinator);
        client.expectMessage(new PartitionReply.OutcomeUnknown(request));
        RecordBatches.assignOffsets(log.array(), log.arrayOffset(), log.arrayOffset() + log.sizeBytes(), 100, 1);

        start();
        PartitionCommand.GetOffsets asked = partition.expectMessageClass(PartitionCommand.GetOffsets.class);
        asked.replyTo().tell(new PartitionReply.Offsets(asked.requestId(), 100, 102, Optional.empty()));
        PartitionCommand.Fetch fetch = partition.expectMessageClass(PartitionCommand.Fetch.class);
        assertThat(fetch.offset()).isEqualTo(100);
        // Requests are rejected until the whole log is loaded.
        ask(new GroupCommand.ListGroups(), 0);
        client.expectMessageClass(PartitionReply.NotLeader.class);
        assertThat(ready).hasValue(1);
        fetch.replyTo().tell(new PartitionReply.Fetched(fetch.requestId(), LogSlice.of(log), 100, 102));

        long asks = ask(new GroupCommand.FetchOffsets("standalone", "", 0), 0);
        assertThat(answer(asks, GroupReply.Offsets.class).offsets())
                .containsExactly(new GroupReply.OffsetOf(new PartitionKey(7, 0), new Committed(5, "")));
        assertThat(ready).hasValue(2);
    }

    @Test
    void heartbeatIsDelayedUntilChangeOrHeartbeatInterval() {
        startEmpty();
        GroupReply.Assigned a = join("a");
        long waits = ask(beat("a", a), 60_000);
        pass(SESSION / 3 - 1);
        client.expectNoMessage(Duration.ZERO);
        pass(1);
        assertThat(answer(waits, GroupReply.Assigned.class)).isEqualTo(a);

        waits = ask(beat("a", a), 60_000);
        long joins = ask(joining("b"), 0);
        commit(written(), 3);
        GroupReply.Assigned half = answer(waits, GroupReply.Assigned.class);
        assertThat(half.memberEpoch()).isGreaterThan(a.memberEpoch());
        assertThat(half.assignment()).hasSize(1);
        answer(joins, GroupReply.Assigned.class);
    }

    @Test
    void newerHeartbeatReplacesDelayedOne() {
        startEmpty();
        GroupReply.Assigned a = join("a");
        long first = ask(beat("a", a), 60_000);
        long second = ask(beat("a", a), 60_000);
        answer(first, GroupReply.Assigned.class);
        client.expectNoMessage(Duration.ZERO);
        pass(SESSION / 3);
        answer(second, GroupReply.Assigned.class);
    }

    /**
     * If the delayed heartbeat were rejected too, the client would drop its partitions and rejoin. They would then go
     * unread until the old session expired.
     */
    @Test
    void staleHeartbeatIsRejectedWithoutAffectingDelayedOne() {
        startEmpty();
        GroupReply.Assigned a = join("a");
        long joins = ask(joining("b"), 0);
        commit(written(), 3);
        answer(joins, GroupReply.Assigned.class);
        long news = ask(beat("a", a), 0);
        GroupReply.Assigned half = answer(news, GroupReply.Assigned.class);
        long waits = ask(beat("a", half), 60_000); // confirms the revocation
        commit(written(), 5);
        client.expectNoMessage(Duration.ZERO);

        long late = ask(beat("a", a), 60_000);
        answer(late, GroupReply.Refused.class);
        client.expectNoMessage(Duration.ZERO);
        pass(SESSION / 3);
        assertThat(answer(waits, GroupReply.Assigned.class)).isEqualTo(half);
    }

    @Test
    void memberIsRemovedWhenSessionExpires() {
        startEmpty();
        GroupReply.Assigned a = join("a");
        pass(SESSION - 1);
        partition.expectNoMessage(Duration.ZERO);
        pass(1);
        commit(written(), 3);

        long asks = ask(beat("a", a), 0);
        assertThat(answer(asks, GroupReply.Refused.class).failure()).isEqualTo(new Failure.UnknownMember(GROUP, "a"));
    }

    @Test
    void deposedCoordinatorStopsAndReportsUnknownOutcome() {
        startEmpty();
        long joins = ask(joining("a"), 0);
        PartitionCommand.Produce write = written();
        write.replyTo().tell(new PartitionReply.NotLeader(write.requestId(), OptionalInt.of(2)));

        client.expectMessage(new PartitionReply.OutcomeUnknown(joins));
        partition.expectTerminated(coordinator);
    }

    @Test
    void fullDiskIsReportedAndUnwrittenStateIsDiscarded() {
        startEmpty();
        long commits = ask(commit(5), 0);
        PartitionCommand.Produce write = written();
        write.replyTo().tell(new PartitionReply.DiskFull(write.requestId()));
        client.expectMessage(new PartitionReply.DiskFull(commits));
        // a metadata change must not resume serving with the old state
        CaughtUpView.change(view, ClusterMetadata.EMPTY);
        ask(new GroupCommand.FetchOffsets("standalone", "", 0), 0);
        client.expectMessageClass(PartitionReply.NotLeader.class);
        CaughtUpView.change(view, metadata());

        pass(100);
        PartitionCommand.GetOffsets asked = partition.expectMessageClass(PartitionCommand.GetOffsets.class);
        asked.replyTo().tell(new PartitionReply.Offsets(asked.requestId(), 0, 0, Optional.empty()));
        long asks = ask(new GroupCommand.FetchOffsets("standalone", "", 0), 0);
        assertThat(answer(asks, GroupReply.Offsets.class).offsets()).isEmpty();
    }

    /**
     * After a temporary failure, such as too many open files, the partition stays leader and no new coordinator is
     * started.
     */
    @Test
    void failedReadIsRetried() {
        start();
        PartitionCommand.GetOffsets asked = partition.expectMessageClass(PartitionCommand.GetOffsets.class);
        asked.replyTo().tell(new PartitionReply.ReplicaFailed(asked.requestId(), "too many open files"));
        partition.expectNoMessage(Duration.ZERO);
        KIT.createTestProbe().awaitAssert(() -> {
            pass(100);
            PartitionCommand.GetOffsets again = partition.expectMessageClass(PartitionCommand.GetOffsets.class);
            again.replyTo().tell(new PartitionReply.Offsets(again.requestId(), 0, 0, Optional.empty()));
            return null;
        });
        long asks = ask(new GroupCommand.FetchOffsets("standalone", "", 0), 0);
        assertThat(answer(asks, GroupReply.Offsets.class).offsets()).isEmpty();
    }

    @Test
    void logPrefixIsTruncatedAfterCheckpoint() {
        checkpointBytes = 1; // checkpoint after each write
        startEmpty();
        long request = ask(commit(5), 0);
        commit(written(), 40);
        answer(request, GroupReply.OffsetsCommitted.class);

        PartitionCommand.Produce checkpoint = written();
        assertThat(checkpoint.recordCount()).as("the group and its offset").isEqualTo(2);
        commit(checkpoint, 42);

        partition.expectMessage(new PartitionCommand.TrimBefore(TERM, 42, 0));
    }

    @Test
    void otherCommandsAreForwardedToPartition() {
        startEmpty();
        PartitionCommand.Fetch fetch = new PartitionCommand.Fetch(1, 0, 1, 1, 0, client.ref());
        coordinator.tell(fetch);
        partition.expectMessage(fetch);
    }
}
