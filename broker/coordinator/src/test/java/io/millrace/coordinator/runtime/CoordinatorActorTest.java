package io.millrace.coordinator.runtime;

import static java.nio.charset.StandardCharsets.UTF_8;
import static org.assertj.core.api.Assertions.assertThat;

import akka.actor.testkit.typed.javadsl.ActorTestKit;
import akka.actor.testkit.typed.javadsl.LoggingTestKit;
import akka.actor.testkit.typed.javadsl.ManualTime;
import akka.actor.testkit.typed.javadsl.TestProbe;
import akka.actor.typed.ActorRef;
import com.google.protobuf.Message;
import com.google.protobuf.StringValue;
import com.typesafe.config.ConfigFactory;
import io.millrace.common.memory.MemoryPool;
import io.millrace.controller.metadata.ClusterMetadata;
import io.millrace.controller.quorum.MetadataView;
import io.millrace.coordinator.format.Fence;
import io.millrace.coordinator.format.ListItems;
import io.millrace.coordinator.format.StalledWritesCommand;
import io.millrace.coordinator.format.StalledWritesReply;
import io.millrace.coordinator.runtime.CoordinatorSettings.Unreadable;
import io.millrace.coordinator.runtime.KeyValueCoordinator.Attempt;
import io.millrace.coordinator.runtime.KeyValueCoordinator.Finish;
import io.millrace.coordinator.runtime.KeyValueCoordinator.Verb;
import io.millrace.node.CaughtUpView;
import io.millrace.node.capacity.CapacityRegistry;
import io.millrace.node.capacity.Owner;
import io.millrace.partition.replica.api.PartitionCommand;
import io.millrace.partition.replica.api.PartitionCommand.ProduceInTerm;
import io.millrace.partition.replica.api.PartitionReply;
import io.millrace.partition.routing.ReplicaId;
import io.millrace.partition.routing.ReplicaMessage;
import io.millrace.protocol.Bytes;
import io.millrace.protocol.record.RecordBatches;
import io.millrace.protocol.standby.ClusterRole.Kind;
import io.millrace.raft.log.LogSlice;
import io.millrace.raft.model.Payload;
import io.millrace.testing.Await;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.Objects;
import java.util.Optional;
import java.util.OptionalInt;
import java.util.TreeMap;
import java.util.TreeSet;
import java.util.concurrent.CopyOnWriteArrayList;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.atomic.AtomicLong;
import org.junit.jupiter.api.AfterAll;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.Test;

/** Tests the runtime with a tiny state machine, a probe as its partition, and a manual clock. */
class CoordinatorActorTest {
    private static final ActorTestKit KIT = ActorTestKit.create(
            ManualTime.config().withFallback(ConfigFactory.parseString("akka.actor.provider = local")));
    private static final ManualTime TIME = ManualTime.get(KIT.system());
    private static final KeyValueCoordinator TYPE = new KeyValueCoordinator();
    private static final long TERM = 7;

    private final TestProbe<PartitionCommand> partition = KIT.createTestProbe();
    private final TestProbe<PartitionReply> client = KIT.createTestProbe();
    private final List<Unreadable> unreadable = new CopyOnWriteArrayList<>();
    /** The committed batches, by base offset. */
    private final TreeMap<Long, Payload> log = new TreeMap<>();

    private final MetadataView view = new MetadataView();
    private ClusterMetadata metadata = ClusterMetadata.EMPTY;
    private QueueMemory queues = new QueueMemory(new MemoryPool("pool", 1 << 20));
    private long logEnd;
    private final AtomicLong wallMillis = new AtomicLong();
    private long lastRequest;
    private ActorRef<ReplicaMessage> coordinator = KIT.system().deadLetters();

    @AfterEach
    void stopCoordinator() {
        KIT.stop(coordinator);
        TYPE.attempts.clear();
        assertThat(queues.kinds())
                .as("a stopped coordinator releases everything")
                .allMatch(it -> it.used() == 0);
    }

    @AfterAll
    static void shutDown() {
        KIT.shutdownTestKit();
    }

    private void start() {
        start(1 << 30);
    }

    @Test
    void demotionBindsALaterLeaderWithOlderMetadata() {
        metadata = Roles.of(Kind.DEMOTED, 0);
        start();
        commit(expectWrite());
        KIT.stop(coordinator);

        metadata = ClusterMetadata.EMPTY;
        start();
        send(Verb.PUT.of("a", "1"));

        client.expectMessageClass(PartitionReply.Fenced.class);
    }

    @Test
    void readOnlyCoordinatorAcceptsOnlyTheCurrentCopier() {
        metadata = Roles.of(Kind.STANDBY, 0);
        start();
        for (long version : new long[] {0, Roles.VERSION - 1, Roles.VERSION + 1}) {
            sendFenced(Verb.PUT.of("a", "1"), CommonMessages.fence(version));
            client.expectMessageClass(PartitionReply.Fenced.class);
        }
        sendFenced(Verb.PUT.of("a", "1"), CommonMessages.fence(Roles.VERSION));
        expectWrite();
    }

    @Test
    void copierReadsOnlyFromALeaderWithCurrentMetadata() {
        start();

        assertThat(listItems(0, 0)).isInstanceOf(PartitionReply.Coordinated.class);
        assertThat(listItems(1, 0)).isInstanceOf(PartitionReply.Fenced.class);
        assertThat(listItems(0, 1)).as("a successor has written").isInstanceOf(PartitionReply.NotLeader.class);
    }

    private PartitionReply listItems(long metadataIndex, long highWatermark) {
        sendFenced(
                ListItems.getDefaultInstance(),
                Fence.newBuilder().setMetadataIndex(metadataIndex).build());
        var check = partition.expectMessageClass(PartitionCommand.GetOffsets.class);
        assertThat(check.mode().linearizable()).isTrue();
        check.replyTo().tell(new PartitionReply.Offsets(check.requestId(), 0, highWatermark, Optional.empty()));
        return client.receiveMessage();
    }

    private void sendFenced(Message command, Fence fence) {
        coordinator.tell(new PartitionCommand.Coordinate(
                ++lastRequest, CommonMessages.call(command, Owner.NONE, "", fence), 5_000, client.ref()));
    }

    @Test
    void stateIsLoadedAgainAfterTheClockSteps() {
        start();
        advance(60_000);
        expectIdle();
        wallMillis.set(-3_600_000);

        Await.untilAsserted(() -> {
            TIME.timePasses(Duration.ofSeconds(5));
            partition.expectMessageClass(PartitionCommand.GetOffsets.class, Duration.ofMillis(20));
        });
    }

    private void start(long checkpointBytes) {
        CaughtUpView.change(view, metadata);
        var settings = new CoordinatorSettings(
                view,
                () -> 0,
                wallMillis::get,
                new CoordinatorSettings.Limits(checkpointBytes, 2),
                new CapacityRegistry(),
                new CoordinatorMemory(new MemoryPool("pool", 1L << 40), 1),
                queues,
                (topic, number, offset, reason) -> unreadable.add(reason));
        coordinator = KIT.spawn(CoordinatorActor.create(
                TYPE, new ReplicaId(TYPE.topic(), 5, 0, 1), TERM, partition.ref(), settings, () -> {}));
        serveLog();
    }

    private void serveLog() {
        long start = log.isEmpty() ? 0 : log.firstKey();
        var offsets = partition.expectMessageClass(PartitionCommand.GetOffsets.class);
        offsets.replyTo().tell(new PartitionReply.Offsets(offsets.requestId(), start, logEnd, Optional.empty()));
        for (Payload batch : log.values()) {
            var fetch = partition.expectMessageClass(PartitionCommand.Fetch.class);
            fetch.replyTo().tell(new PartitionReply.Fetched(fetch.requestId(), LogSlice.of(batch), start, logEnd));
        }
    }

    private long send(Message command) {
        return sendAs("", command);
    }

    private long sendAs(String tenant, Message command) {
        coordinator.tell(new PartitionCommand.Coordinate(
                ++lastRequest, CommonMessages.call(command, Owner.NONE, tenant), 5_000, client.ref()));
        return lastRequest;
    }

    private long put(String key, String value) {
        return send(Verb.PUT.of(key, value));
    }

    /** Waits until the coordinator has handled all earlier messages, and checks that it sent nothing more. */
    private void expectIdle() {
        PartitionCommand marker = new PartitionCommand.GetOffsets(-1, client.ref());
        coordinator.tell(marker);
        partition.expectMessage(marker);
        client.expectNoMessage(Duration.ZERO);
    }

    private void advance(long millis) {
        expectIdle();
        TIME.timePasses(Duration.ofMillis(millis));
    }

    private ProduceInTerm expectWrite() {
        ProduceInTerm write = partition.expectMessageClass(ProduceInTerm.class);
        assertThat(write.term()).isEqualTo(TERM);
        return write;
    }

    private void append(Payload batch, int records) {
        RecordBatches.assignOffsets(
                batch.array(), batch.arrayOffset(), batch.arrayOffset() + batch.sizeBytes(), logEnd, 1);
        log.put(logEnd, batch);
        logEnd += records;
    }

    private void commit(ProduceInTerm write) {
        PartitionCommand.Produce produce = write.produce();
        long baseOffset = logEnd;
        append(produce.batches(), produce.recordCount());
        produce.replyTo()
                .tell(new PartitionReply.Produced(produce.requestId(), baseOffset, produce.recordCount(), false));
    }

    private void expectResponse(long request, String value) {
        PartitionReply.Coordinated reply = client.expectMessageClass(PartitionReply.Coordinated.class);
        assertThat(reply.requestId()).isEqualTo(request);
        assertThat(CommonMessages.parse(StringValue.parser(), reply.response())).isEqualTo(StringValue.of(value));
    }

    @Test
    void writesArePipelinedUpToTheLimitAndThenBatched() {
        start();
        long a = put("a", "1");
        long b = put("b", "2");
        long c = put("c", "3");
        long read = send(Verb.GET.of("c"));
        long d = put("d", "4");
        ProduceInTerm first = expectWrite();
        ProduceInTerm second = expectWrite();
        expectIdle();
        assertThat(first.predecessorId()).isEqualTo(ProduceInTerm.NO_PREDECESSOR);
        assertThat(second.predecessorId()).isEqualTo(first.produce().requestId());

        commit(first);
        expectResponse(a, "");
        ProduceInTerm third = expectWrite();
        assertThat(third.produce().recordCount()).isEqualTo(2);
        assertThat(third.predecessorId()).isEqualTo(second.produce().requestId());
        commit(second);
        expectResponse(b, "");
        expectIdle();
        commit(third);
        expectResponse(c, "");
        expectResponse(read, "3");
        expectResponse(d, "");
    }

    @Test
    void logIsLoadedAgainOnlyAfterTheWritesBeforeARejectedOneHaveEnded() {
        start();
        long a = put("a", "1");
        long b = put("b", "2");
        long c = put("c", "3");
        ProduceInTerm first = expectWrite();
        PartitionCommand.Produce second = expectWrite().produce();
        second.replyTo().tell(new PartitionReply.DiskFull(second.requestId()));
        client.expectMessage(new PartitionReply.DiskFull(c));
        advance(100);
        expectIdle();

        commit(first);
        expectResponse(a, "");
        client.expectMessage(new PartitionReply.DiskFull(b));
        advance(100);
        serveLog();
        expectResponse(send(Verb.GET.of("a")), "1");
        expectResponse(send(Verb.GET.of("b")), "");
    }

    /** The partition stays leader, so no other coordinator would take over. */
    @Test
    void coordinatorRecoversWhenTooFewReplicasAreInSync() {
        start();
        long request = put("a", "1");
        PartitionCommand.Produce write = expectWrite().produce();
        write.replyTo().tell(new PartitionReply.NotEnoughReplicas(write.requestId(), 1, 2));
        client.expectMessage(new PartitionReply.OutcomeUnknown(request));
        advance(100);
        serveLog();
        expectResponse(send(Verb.GET.of("a")), "");
    }

    @Test
    void exceptionDiscardsTheStateButNotTheWritesInFlight() {
        start();
        long a = put("a", "1");
        ProduceInTerm write = expectWrite();
        expectResponse(send(Verb.CRASH.of("a")), "InternalServerError");
        commit(write);
        expectResponse(a, "");
        advance(1_000);
        serveLog();
        expectResponse(send(Verb.GET.of("a")), "1");
    }

    @Test
    void recordsOfOneKeyStayInOneWrite() {
        start();
        String large = "x".repeat(300 << 10);
        send(Verb.PUT.of("a", large, "b", large, "a", large));

        assertThat(expectWrite().produce().recordCount()).isEqualTo(2);
        assertThat(expectWrite().produce().recordCount()).isEqualTo(1);
    }

    @Test
    void commandsAreRejectedWithoutEffectWhileTheQueueIsFull() {
        start();
        long large = put("a", "x".repeat(1 << 20));
        ProduceInTerm write = expectWrite();
        client.expectMessage(new PartitionReply.Overloaded(put("b", "2"), 1 << 20));

        commit(write);
        expectResponse(large, "");
        expectResponse(send(Verb.GET.of("b")), "");
    }

    @Test
    void uncommittedRecordsStopOnlyTheirOwnTenant() {
        start();
        long large = sendAs("eve", Verb.PUT.of("a", "x".repeat(2 << 20)));
        ProduceInTerm write = expectWrite();

        client.expectMessage(new PartitionReply.Overloaded(sendAs("eve", Verb.PUT.of("b", "1")), 1 << 20));
        long small = sendAs("bob", Verb.PUT.of("c", "2"));
        commit(write);
        commit(expectWrite());

        expectResponse(large, "");
        expectResponse(small, "");
        expectResponse(sendAs("eve", Verb.GET.of("b")), "");
    }

    @Test
    void metadataChangesWaitForTheRecordsOfThePreviousOneAndAreMerged() {
        start();
        expectResponse(send(Verb.GET.of("metadata")), "");
        for (long index = 1; index <= 3; index++) {
            CaughtUpView.change(
                    view,
                    new ClusterMetadata(
                            Optional.of("c"),
                            1,
                            OptionalInt.of(1),
                            new TreeMap<>(),
                            new TreeSet<>(),
                            new TreeMap<>(),
                            index));
        }
        ProduceInTerm first = expectWrite();
        expectIdle();

        commit(first);
        commit(expectWrite());

        expectResponse(send(Verb.GET.of("metadata")), "3");
    }

    @Test
    void deferredResponseIsSentWhenItsCompletionIsCommitted() {
        start();
        long waiting = send(Verb.AWAIT.of("a"));
        long put = put("a", "1");
        ProduceInTerm write = expectWrite();
        advance(60_000);
        expectIdle();

        commit(write);
        expectResponse(waiting, "1");
        expectResponse(put, "");
    }

    @Test
    void deferredRequestGetsItsFallbackWhenReplacedOverTheLimitOrExpired() {
        queues = new QueueMemory(new MemoryPool("pool", 1_500)); // enough for two deferred requests
        start();
        long replaced = send(Verb.AWAIT.of("a"));
        long a = send(Verb.AWAIT.of("a"));
        expectResponse(replaced, "fallback");
        advance(1);
        long b = send(Verb.AWAIT.of("b"));
        expectResponse(send(Verb.AWAIT.of("c")), "fallback");

        advance(4_998);
        advance(1);
        expectResponse(a, "fallback");
        advance(1);
        expectResponse(b, "fallback");
    }

    /** A transactional id can expire after ten years, but Akka's real scheduler throws for a delay of 498 days. */
    @Test
    void timerForADistantDeadlineFiresWithinADay() {
        start();
        String deadline = Long.toString(Duration.ofDays(3_650).toMillis());
        long put = put("deadline", deadline);
        commit(expectWrite());
        expectResponse(put, "");
        expectResponse(send(Verb.GET.of("deadline")), deadline);

        advance(Duration.ofDays(1).toMillis());

        expectResponse(send(Verb.GET.of("deadline")), "");
    }

    /** A transaction's commit waits like this. DiskFull would mean that it had no effect. */
    @Test
    void deferredCommandThatTookEffectIsNotRejectedWithALaterWrite() {
        start();
        long completed = send(Verb.PUT_AND_AWAIT.of("a"));
        commit(expectWrite());
        long expired = send(Verb.PUT_AND_AWAIT.of("b"));
        commit(expectWrite());
        long put = put("a", "1");
        PartitionCommand.Produce write = expectWrite().produce();
        advance(5_000);
        expectIdle();

        write.replyTo().tell(new PartitionReply.DiskFull(write.requestId()));

        assertThat(client.receiveSeveralMessages(3))
                .containsExactly(
                        new PartitionReply.OutcomeUnknown(completed),
                        new PartitionReply.DiskFull(put),
                        new PartitionReply.OutcomeUnknown(expired));
    }

    @Test
    void deferredRequestIsRedirectedWhenTheCoordinatorStops() {
        start();
        long waiting = send(Verb.AWAIT.of("a"));
        expectIdle();
        KIT.stop(coordinator);

        assertThat(client.expectMessageClass(PartitionReply.NotLeader.class).requestId())
                .isEqualTo(waiting);
    }

    @Test
    void commandsAreServedDuringACheckpointAndSurviveTheTruncation() {
        String large = "x".repeat(60 << 10);
        start(350 << 10);
        for (String key : List.of("b", "c", "d", "e", "f", "g")) {
            long request = put(key, large);
            commit(expectWrite());
            expectResponse(request, "");
        }
        ProduceInTerm firstChunk = expectWrite();
        assertThat(firstChunk.produce().recordCount()).isEqualTo(2);

        // A new key before the checkpoint's position, a key that it has written, and one that it has not reached.
        long request = send(Verb.PUT.of("a", "new", "b", "new", "f", "new"));
        ProduceInTerm change = expectWrite();
        commit(firstChunk);
        commit(change);
        expectResponse(request, "");
        commit(expectWrite());
        commit(expectWrite());
        partition.expectMessage(new PartitionCommand.DeleteRecordsBefore(TERM, 6));

        KIT.stop(coordinator);
        log.headMap(6L).clear();
        start();
        for (String key : List.of("a", "b", "c", "d", "e", "f", "g")) {
            expectResponse(send(Verb.GET.of(key)), "abf".contains(key) ? "new" : large);
        }
    }

    @Test
    void unreadableRecordsAffectOnlyTheirKey() {
        List<CoordinatorLog.Entry> entries = new ArrayList<>();
        for (String record : List.of("a:=1", "b:=2", "a:?later", "b:garbage", ":=3", "c:=4")) {
            String[] parts = record.split(":", -1);
            entries.add(new CoordinatorLog.Entry(
                    Bytes.wrap(parts[0].getBytes(UTF_8)), Bytes.wrap(parts[1].getBytes(UTF_8))));
        }
        append(CoordinatorLog.encode(entries, 0), entries.size());
        start();

        expectResponse(send(Verb.GET.of("a")), "1");
        expectResponse(send(Verb.GET.of("b")), "damaged");
        expectResponse(send(Verb.GET.of("c")), "4");
        assertThat(unreadable).containsExactly(Unreadable.UNKNOWN_TYPE, Unreadable.MALFORMED, Unreadable.MALFORMED);
    }

    private Attempt expectAttempt(String key) throws InterruptedException {
        Attempt attempt = Objects.requireNonNull(TYPE.attempts.poll(30, TimeUnit.SECONDS), "no attempt was made");
        assertThat(attempt.effect()).isEqualTo(new Finish(key));
        return attempt;
    }

    private static Optional<Effect.Result> done(String key) {
        return Optional.of(new KeyValueCoordinator.Finished(key));
    }

    @Test
    void effectStartsAfterTheCommitAndIsRetriedUntilItsResultIsHandled() throws InterruptedException {
        start();
        long request = send(Verb.START.of("a"));
        ProduceInTerm write = expectWrite();
        expectIdle();
        assertThat(TYPE.attempts).isEmpty();

        commit(write);
        expectResponse(request, "");
        Attempt first = expectAttempt("a");
        expectIdle();
        first.result().completeExceptionally(new IllegalStateException("a planted failure"));
        advance(99);
        expectIdle();
        assertThat(TYPE.attempts).isEmpty();
        advance(1);
        expectAttempt("a").result().complete(done("a"));
        commit(expectWrite());
        expectResponse(send(Verb.GET.of("a")), "done");
        advance(100);
        expectIdle();
        assertThat(TYPE.attempts).isEmpty();
    }

    @Test
    void effectIsLoggedOnlyWhenItFailsAgain() throws InterruptedException {
        start();
        long request = send(Verb.START.of("a"));
        commit(expectWrite());
        expectResponse(request, "");
        expectAttempt("a").result().completeExceptionally(new IllegalStateException("the first failure"));
        expectIdle();
        advance(100);
        Attempt second = expectAttempt("a");

        // A warning about the first failure would suppress this one, because they are rate-limited.
        LoggingTestKit.warn("the second failure")
                .expect(
                        KIT.system(),
                        () -> second.result().completeExceptionally(new IllegalStateException("the second failure")));
    }

    @Test
    void loadingRepeatsOnlyCommittedEffectsAndIgnoresEarlierAttempts() throws InterruptedException {
        start();
        long committed = send(Verb.START.of("a"));
        commit(expectWrite());
        expectResponse(committed, "");
        Attempt stale = expectAttempt("a");
        long rejected = send(Verb.START.of("b"));
        PartitionCommand.Produce write = expectWrite().produce();
        write.replyTo().tell(new PartitionReply.DiskFull(write.requestId()));
        client.expectMessage(new PartitionReply.DiskFull(rejected));
        advance(100);
        serveLog();

        Attempt repeated = expectAttempt("a");
        stale.result().complete(done("a"));
        expectIdle();
        assertThat(TYPE.attempts).isEmpty();
        repeated.result().complete(done("a"));
        commit(expectWrite());
        expectResponse(send(Verb.GET.of("a")), "done");
    }

    @Test
    void attemptsInFlightAreLimited() throws InterruptedException {
        List<CoordinatorLog.Entry> entries = new ArrayList<>();
        for (int i = 0; i <= EffectQueue.IN_FLIGHT_MAX; i++) {
            String key = "k" + (10_000 + i);
            entries.addAll(
                    CoordinatorLog.Entry.allOf(TYPE, key, List.of(new KeyValueCoordinator.Pair(key, "pending"))));
        }
        append(CoordinatorLog.encode(entries, 0), entries.size());
        start();
        Attempt first = expectAttempt("k10000");
        expectIdle();
        assertThat(TYPE.attempts).hasSize(EffectQueue.IN_FLIGHT_MAX - 1);

        TYPE.attempts.clear();
        first.result().complete(Optional.empty());
        expectAttempt("k" + (10_000 + EffectQueue.IN_FLIGHT_MAX));
    }

    @Test
    void effectWithoutMessagesIsListedButCannotBeSkipped() throws InterruptedException {
        start();
        long request = send(Verb.START.of("a"));
        commit(expectWrite());
        expectResponse(request, "");
        Attempt attempt = expectAttempt("a");
        expectIdle();
        attempt.result().completeExceptionally(new IllegalStateException("a planted failure"));

        var command = StalledWritesCommand.newBuilder();
        assertThat(ask(command.setListTopic("other")).getWritesList()).isEmpty();
        var listed = ask(command.setListTopic("topic")).getWrites(0);
        assertThat(listed.getError()).contains("a planted failure");
        assertThat(CommonMessages.decode(ask(command.setSkipId(listed.getId())).getError())
                        .toString())
                .contains("cannot be skipped");
    }

    private StalledWritesReply ask(StalledWritesCommand.Builder command) {
        send(command.build());
        return CommonMessages.parse(
                StalledWritesReply.parser(),
                client.expectMessageClass(PartitionReply.Coordinated.class).response());
    }

    @Test
    void malformedCommandIsRejected() {
        start();
        coordinator.tell(new PartitionCommand.Coordinate(
                1, Payload.wrap("{\"type\":\"later\"}".getBytes(UTF_8)), 0, client.ref()));

        expectResponse(1, "InvalidRequest");
    }

    @Test
    void repeatedViolationDamagesOnlyItsKeyUntilItIsRepaired() {
        start();
        long request = send(Verb.PUT.of("a", "1", "b", "2"));
        commit(expectWrite());
        expectResponse(request, "");

        failAndReload(Verb.VIOLATE);
        expectResponse(send(Verb.GET.of("a")), "1");

        failAndReload(Verb.VIOLATE);
        commit(expectWrite());
        expectResponse(send(Verb.GET.of("a")), "damaged");
        expectResponse(send(Verb.GET.of("b")), "2");
        assertThat(unreadable).containsExactly(Unreadable.INVARIANT);

        long repair = put("a", "3");
        commit(expectWrite());
        expectResponse(repair, "");
        failAndReload(Verb.CRASH);
        expectResponse(send(Verb.GET.of("a")), "3");
    }

    private void failAndReload(Verb verb) {
        expectResponse(send(verb.of("a")), "InternalServerError");
        advance(1_000);
        serveLog();
    }
}
