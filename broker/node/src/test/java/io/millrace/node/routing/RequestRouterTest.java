package io.millrace.node.routing;

import static org.assertj.core.api.Assertions.assertThat;

import akka.actor.testkit.typed.javadsl.ActorTestKit;
import akka.actor.testkit.typed.javadsl.ManualTime;
import akka.actor.testkit.typed.javadsl.TestProbe;
import akka.actor.typed.ActorRef;
import com.typesafe.config.ConfigFactory;
import io.millrace.common.pacing.Backoff;
import io.millrace.errors.ApiError;
import io.millrace.errors.ApiException;
import io.millrace.errors.PartitionError;
import io.millrace.errors.RequestError;
import io.millrace.node.capacity.Owner;
import io.millrace.partition.replica.api.PartitionCommand;
import io.millrace.partition.replica.api.PartitionReply;
import io.millrace.partition.replica.api.ReadMode;
import io.millrace.raft.log.LogSlice;
import io.millrace.raft.model.Payload;
import io.millrace.testing.Await;
import java.time.Duration;
import java.util.List;
import java.util.Objects;
import java.util.Optional;
import java.util.OptionalInt;
import java.util.OptionalLong;
import java.util.concurrent.ExecutionException;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.atomic.AtomicLong;
import org.junit.jupiter.api.AfterAll;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.Test;

class RequestRouterTest {
    private static final ActorTestKit KIT = ActorTestKit.create(ManualTime.config()
            .withFallback(ConfigFactory.parseString("akka.actor.provider = local"))
            .withFallback(ConfigFactory.load()));
    private static final ManualTime TIME = ManualTime.get(KIT.system());
    private static final PartitionTarget TARGET = new PartitionTarget("orders", 7, 0);
    private static final PartitionRequest OFFSETS = new PartitionRequest.Offsets(OptionalLong.empty(), ReadMode.LEADER);
    private static final ReadMode ANY_REPLICA = new ReadMode(true, false);
    private static final long TIMEOUT = 1_000;
    private static final int PENDING_BYTES_MAX = 100;
    private static final int PENDING_REQUESTS_MAX = 5;

    private final AtomicLong clock = new AtomicLong();
    private final LeaderView view = new LeaderView();
    private final TestProbe<LeaderDirectory.Command> directory = KIT.createTestProbe();
    private final TestProbe<PartitionCommand> first = KIT.createTestProbe();
    private final TestProbe<PartitionCommand> second = KIT.createTestProbe();
    private final TestProbe<PartitionCommand> localReplica = KIT.createTestProbe();
    private volatile boolean hasLocalReplica;
    private final ActorRef<RequestRouter.Command> router = KIT.spawn(RequestRouter.create(
            view,
            directory.ref(),
            this::sendToLocalReplica,
            (broker, listener) -> Optional.of(listener + "-" + broker + ":9092"),
            clock::get));
    private final PartitionGateway gateway = new PartitionGateway(
                    List.of(router),
                    clock::get,
                    () -> PENDING_BYTES_MAX,
                    () -> PENDING_REQUESTS_MAX,
                    RequestListener.NONE)
            .as(Owner.NONE)
            .as(Owner.NONE, "host");
    private final ActorRef<LeaderChanged> changes =
            directory.expectMessageClass(LeaderDirectory.Subscribe.class).subscriber();

    @AfterEach
    void stopRouter() {
        KIT.stop(router);
    }

    @AfterAll
    static void shutDown() {
        KIT.shutdownTestKit();
    }

    @Test
    void requestGoesToLeaderAndResponseIsReturned() throws Exception {
        lead(1, 1, first);

        PartitionCall call = produce(10);
        PartitionCommand.Produce sent = first.expectMessageClass(PartitionCommand.Produce.class);
        assertThat(sent.recordCount()).isEqualTo(1);
        sent.replyTo().tell(new PartitionReply.Produced(sent.requestId(), 42, 1, false));

        assertThat(awaitResponse(call)).isEqualTo(new PartitionReply.Produced(sent.requestId(), 42, 1, false));
        assertThat(gateway.pendingBytes()).isZero();
        assertThat(gateway.pendingRequests()).isZero();
    }

    @Test
    void firstRequestForAPartitionWithoutALeaderOpensIt() {
        TestProbe<PartitionTarget> opened = KIT.createTestProbe();
        view.setOpener(opened.ref()::tell);

        produce(10);

        opened.expectMessage(TARGET);
        lead(1, 1, first);
        first.expectMessageClass(PartitionCommand.Produce.class);
        produce(10);
        first.expectMessageClass(PartitionCommand.Produce.class);
        opened.expectNoMessage(Duration.ZERO);
    }

    @Test
    void requestWithRequiredLeaderIsNeitherHeldNorForwarded() {
        assertThat(awaitError(gateway.send(TARGET, OFFSETS, TIMEOUT, OptionalInt.of(1))))
                .isInstanceOf(PartitionError.NoLeader.class);
        lead(1, 1, first);
        PartitionCall rejected = gateway.send(TARGET, OFFSETS, TIMEOUT, OptionalInt.of(1));
        PartitionCommand.GetOffsets sent = first.expectMessageClass(PartitionCommand.GetOffsets.class);
        sent.replyTo().tell(new PartitionReply.NotLeader(sent.requestId(), OptionalInt.empty()));
        assertThat(awaitError(rejected)).isInstanceOf(PartitionError.NoLeader.class);
        PartitionCall deposed = gateway.send(TARGET, OFFSETS, TIMEOUT, OptionalInt.of(1));
        first.expectMessageClass(PartitionCommand.GetOffsets.class);

        lead(2, 2, second);

        ApiError elsewhere = new PartitionError.NoLeader("orders", 0, OptionalInt.of(2), Optional.of("host-2:9092"));
        assertThat(awaitError(deposed)).isEqualTo(elsewhere);
        assertThat(awaitError(gateway.send(TARGET, OFFSETS, TIMEOUT, OptionalInt.of(1))))
                .isEqualTo(elsewhere);
        second.expectNoMessage(Duration.ZERO);
    }

    @Test
    void onlyTheLastAttemptDecidesTheResponse() throws Exception {
        lead(1, 1, first);
        PartitionCall call =
                gateway.send(TARGET, new PartitionRequest.Coordinate(Payload.EMPTY, 0, true, true), TIMEOUT);
        var earlier = first.expectMessageClass(PartitionCommand.Coordinate.class);
        changes.tell(new LeaderChanged(TARGET.key(), true));
        var later = first.expectMessageClass(PartitionCommand.Coordinate.class);

        earlier.replyTo().tell(new PartitionReply.DiskFull(earlier.requestId()));
        var reply = new PartitionReply.Produced(later.requestId(), 42, 1, false);
        later.replyTo().tell(reply);

        assertThat(awaitResponse(call)).isEqualTo(reply);
    }

    @Test
    void requestsWaitForLeaderAndAreSentInOrder() {
        produce(1);
        produce(2);
        lead(1, 1, first);
        produce(3);

        assertThat(sizesSentTo(first, 3)).containsExactly(1, 2, 3);
    }

    @Test
    void notLeaderIsRetriedAfterDelayInOrder() {
        lead(1, 1, first);
        produce(1);
        produce(2);
        for (int i = 0; i < 2; i++) {
            PartitionCommand.Produce sent = first.expectMessageClass(PartitionCommand.Produce.class);
            sent.replyTo().tell(new PartitionReply.NotLeader(sent.requestId(), OptionalInt.empty()));
        }
        first.expectNoMessage(Duration.ZERO);
        advance(Backoff.PROPAGATION.delayMillis());

        produce(3);

        assertThat(sizesSentTo(first, 3)).containsExactly(1, 2, 3);
    }

    @Test
    void requestDoesNotOvertakeWaitingOne() {
        lead(1, 1, first);
        produce(1);
        PartitionCommand.Produce sent = first.expectMessageClass(PartitionCommand.Produce.class);
        sent.replyTo().tell(new PartitionReply.NotLeader(sent.requestId(), OptionalInt.empty()));
        first.expectNoMessage(Duration.ZERO);

        produce(2);
        first.expectNoMessage(Duration.ZERO);
        lead(2, 2, second);

        assertThat(sizesSentTo(second, 2)).containsExactly(1, 2);
    }

    /** The router may read a new leader from the view before it gets the change notification. */
    @Test
    void requestDoesNotOvertakeOneStillAtOldLeader() {
        lead(1, 1, first);
        produce(1);
        PartitionCommand.Produce sent = first.expectMessageClass(PartitionCommand.Produce.class);
        view.leaders().put(TARGET.key(), new Leader(2, OptionalInt.of(2), second.ref()));

        produce(2);
        second.expectNoMessage(Duration.ZERO);
        sent.replyTo().tell(new PartitionReply.NotLeader(sent.requestId(), OptionalInt.empty()));

        assertThat(sizesSentTo(second, 2)).containsExactly(1, 2);
    }

    @Test
    void writeSurvivesATransferWhoseNewsOvertakesTheResponse() {
        lead(1, 1, first);
        produce(1);
        PartitionCommand.Produce sent = first.expectMessageClass(PartitionCommand.Produce.class);

        lead(2, 2, second);
        produce(2);
        sent.replyTo().tell(new PartitionReply.NotLeader(sent.requestId(), OptionalInt.empty()));

        assertThat(sizesSentTo(second, 2)).containsExactly(1, 2);
    }

    @Test
    void writeBehindTheLastResponseOfAFormerLeaderIsSent() {
        lead(1, 1, first);
        PartitionCall earlier = produce(1);
        PartitionCommand.Produce sent = first.expectMessageClass(PartitionCommand.Produce.class);

        lead(2, 2, second);
        produce(2);
        sent.replyTo().tell(new PartitionReply.DiskFull(sent.requestId()));
        advance(Backoff.PROPAGATION.delayMillis());

        assertThat(awaitError(earlier)).isInstanceOf(PartitionError.DiskFull.class);
        assertThat(sizesSentTo(second, 1)).containsExactly(2);
    }

    @Test
    void produceFailsWithUnknownOutcomeWhenLeaderIsReplaced() {
        lead(1, 1, first);
        PartitionCall call = produce(1);
        first.expectMessageClass(PartitionCommand.Produce.class);

        lead(2, 2, second);
        advance(Backoff.ELECTION.delayMillis());

        assertThat(awaitError(call)).isInstanceOf(RequestError.OutcomeUnknown.class);
        second.expectNoMessage(Duration.ZERO);
    }

    @Test
    void produceFailsWithUnknownOutcomeWhenLeaderIsUnreachable() {
        lead(1, 1, first);
        PartitionCall call = produce(1);
        first.expectMessageClass(PartitionCommand.Produce.class);

        view.leaders().put(TARGET.key(), new Leader(1, OptionalInt.empty(), null));
        changes.tell(new LeaderChanged(TARGET.key(), false));
        advance(Backoff.ELECTION.delayMillis());

        assertThat(awaitError(call)).isInstanceOf(RequestError.OutcomeUnknown.class);
    }

    @Test
    void requestsDoNotWaitForResponsesThatAChangeOfRouteMayHaveLost() {
        lead(1, 1, first);
        PartitionCall write = produce(1);
        gateway.send(TARGET, new PartitionRequest.Fetch(5, 10, 1, 600, ReadMode.LEADER), TIMEOUT);
        first.receiveSeveralMessages(2);

        changes.tell(new LeaderChanged(TARGET.key(), true));

        assertThat(awaitError(write)).isInstanceOf(RequestError.OutcomeUnknown.class);
        first.expectMessageClass(PartitionCommand.Fetch.class);
    }

    @Test
    void readIsRetriedAtNewLeader() throws Exception {
        lead(1, 1, first);
        PartitionCall call = gateway.send(TARGET, new PartitionRequest.Fetch(5, 10, 1, 600, ReadMode.LEADER), TIMEOUT);
        assertThat(first.expectMessageClass(PartitionCommand.Fetch.class).maxWaitMillis())
                .isEqualTo(600);
        advance(200);

        lead(2, 2, second);

        PartitionCommand.Fetch retried = second.expectMessageClass(PartitionCommand.Fetch.class);
        assertThat(retried.maxWaitMillis()).as("the remaining wait").isEqualTo(400);
        retried.replyTo().tell(new PartitionReply.Fetched(retried.requestId(), LogSlice.EMPTY, 0, 5));
        assertThat(awaitResponse(call)).isInstanceOf(PartitionReply.Fetched.class);
    }

    @Test
    void onlyRetriableRequestIsResentAfterUnknownOutcome() throws Exception {
        lead(1, 1, first);
        PartitionCall retried =
                gateway.send(TARGET, new PartitionRequest.Coordinate(Payload.EMPTY, 600, true, true), TIMEOUT);
        PartitionCall once =
                gateway.send(TARGET, new PartitionRequest.Coordinate(Payload.EMPTY, 0, false, true), TIMEOUT);
        var lost = first.expectMessageClass(PartitionCommand.Coordinate.class);
        lost.replyTo().tell(new PartitionReply.OutcomeUnknown(lost.requestId()));
        var lostToo = first.expectMessageClass(PartitionCommand.Coordinate.class);
        lostToo.replyTo().tell(new PartitionReply.OutcomeUnknown(lostToo.requestId()));
        assertThat(awaitError(once)).isInstanceOf(RequestError.OutcomeUnknown.class);
        advance(200);

        lead(2, 2, second);

        var repeated = second.expectMessageClass(PartitionCommand.Coordinate.class);
        assertThat(repeated.maxWaitMillis()).as("the remaining wait").isEqualTo(400);
        repeated.replyTo().tell(new PartitionReply.Coordinated(repeated.requestId(), Payload.EMPTY));
        assertThat(awaitResponse(retried)).isInstanceOf(PartitionReply.Coordinated.class);
    }

    @Test
    void timeoutWithoutReadyLeaderReturnsLeaderHint() {
        view.leaders().put(TARGET.key(), new Leader(1, OptionalInt.of(3), null));
        PartitionCall call = produce(1);

        advance(TIMEOUT);

        assertThat(awaitError(call))
                .isEqualTo(new PartitionError.NoLeader("orders", 0, OptionalInt.of(3), Optional.of("host-3:9092")));
        assertThat(gateway.pendingBytes()).isZero();
    }

    @Test
    void timeoutAfterProduceWasSentMeansUnknownOutcome() {
        lead(1, 1, first);
        PartitionCall call = produce(1);
        first.expectMessageClass(PartitionCommand.Produce.class);

        advance(TIMEOUT);

        assertThat(awaitError(call)).isInstanceOf(RequestError.OutcomeUnknown.class);
    }

    @Test
    void expiredRequestIsNotSent() {
        lead(1, 1, first);
        clock.set(TIMEOUT + 1);

        PartitionCall call = produce(1);

        assertThat(awaitError(call)).isEqualTo(new RequestError.RequestTimedOut());
        first.expectNoMessage(Duration.ZERO);
    }

    @Test
    void everyDeadlineFiresWithSingleTimer() {
        PartitionCall late = gateway.send(TARGET, OFFSETS, 300);
        PartitionCall early = gateway.send(TARGET, OFFSETS, 100);

        advance(100);
        assertThat(awaitError(early)).isInstanceOf(PartitionError.NoLeader.class);
        assertThat(late.response().toCompletableFuture()).isNotDone();
        advance(200);
        assertThat(awaitError(late)).isInstanceOf(PartitionError.NoLeader.class);
    }

    @Test
    void replicaFailureIsRetriedAndReportedAtDeadline() {
        lead(1, 1, first);
        PartitionCall call = produce(1);
        PartitionCommand.Produce sent = first.expectMessageClass(PartitionCommand.Produce.class);
        sent.replyTo().tell(new PartitionReply.ReplicaFailed(sent.requestId(), "the disk is full"));
        KIT.<Object>createTestProbe().expectNoMessage(Duration.ZERO);
        lead(2, OptionalInt.empty());

        advance(TIMEOUT);

        assertThat(awaitError(call)).isEqualTo(new PartitionError.ReplicaFailed("orders", 0, "the disk is full"));
    }

    @Test
    void leaderErrorsArePassedOn() {
        lead(1, 1, first);
        PartitionCall overloaded = produce(1);
        PartitionCommand.Produce p = first.expectMessageClass(PartitionCommand.Produce.class);
        p.replyTo().tell(new PartitionReply.Overloaded(p.requestId(), 99));
        PartitionCall full = produce(1);
        PartitionCommand.Produce d = first.expectMessageClass(PartitionCommand.Produce.class);
        d.replyTo().tell(new PartitionReply.DiskFull(d.requestId()));
        PartitionCall few = produce(1);
        PartitionCommand.Produce s = first.expectMessageClass(PartitionCommand.Produce.class);
        s.replyTo().tell(new PartitionReply.NotEnoughReplicas(s.requestId(), 1, 2));
        PartitionCall unknown = produce(1);
        PartitionCommand.Produce u = first.expectMessageClass(PartitionCommand.Produce.class);
        u.replyTo().tell(new PartitionReply.OutcomeUnknown(u.requestId()));
        PartitionCall range = gateway.send(TARGET, new PartitionRequest.Fetch(50, 10, 1, 0, ReadMode.LEADER), TIMEOUT);
        PartitionCommand.Fetch f = first.expectMessageClass(PartitionCommand.Fetch.class);
        f.replyTo().tell(new PartitionReply.OffsetOutOfRange(f.requestId(), 1, 9));

        assertThat(awaitError(overloaded))
                .isInstanceOfSatisfying(
                        RequestError.Overloaded.class,
                        o -> assertThat(o.limitBytes()).isEqualTo(99));
        assertThat(awaitError(full)).isEqualTo(new PartitionError.DiskFull("orders", 0));
        assertThat(awaitError(few)).isEqualTo(new PartitionError.NotEnoughReplicas("orders", 0, 1, 2));
        assertThat(awaitError(unknown)).isInstanceOf(RequestError.OutcomeUnknown.class);
        assertThat(awaitError(range)).isEqualTo(new PartitionError.OffsetOutOfRange("orders", 0, 50, 1, 9));
    }

    @Test
    void unexpectedReplyFailsTheRequest() {
        lead(1, 1, first);
        PartitionCall call = produce(1);
        PartitionCommand.Produce sent = first.expectMessageClass(PartitionCommand.Produce.class);
        sent.replyTo().tell(new PartitionReply.OffsetOutOfRange(sent.requestId(), 1, 9));

        assertThat(awaitError(call)).isInstanceOf(RequestError.InternalServerError.class);
    }

    @Test
    void pendingBytesAndRequestsAreLimited() {
        PartitionCall large = produce(PENDING_BYTES_MAX);
        PartitionCall tooMuch = produce(1);
        assertThat(awaitError(tooMuch)).isInstanceOf(RequestError.Overloaded.class);
        large.cancel();
        awaitNothingPending();
        for (int i = 0; i < PENDING_REQUESTS_MAX; i++) {
            produce(1);
        }

        assertThat(awaitError(produce(1))).isInstanceOf(RequestError.Overloaded.class);
    }

    @Test
    void waitingFetchesDoNotBlockProduces() {
        for (int i = 0; i < PENDING_REQUESTS_MAX; i++) {
            gateway.send(TARGET, new PartitionRequest.Fetch(0, 10, 1, 600, ReadMode.LEADER), TIMEOUT);
        }
        PartitionCall tooMany =
                gateway.send(TARGET, new PartitionRequest.Fetch(0, 10, 1, 600, ReadMode.LEADER), TIMEOUT);
        assertThat(awaitError(tooMany)).isInstanceOf(RequestError.Overloaded.class);
        assertThat(produce(1).response().toCompletableFuture()).isNotDone();
    }

    @Test
    void cancelledRequestIsReleased() {
        PartitionCall call = produce(50);
        call.cancel();
        awaitNothingPending();

        PartitionCall other = produce(2);
        lead(1, 1, first);

        assertThat(sizesSentTo(first, 1)).containsExactly(2);
        assertThat(other.response().toCompletableFuture()).isNotDone();
    }

    /**
     * Regression test. Streams that were cancelled for lack of memory released their share at once, while their records
     * still filled the heap.
     */
    @Test
    void cancelledWriteAtLeaderIsCountedUntilResponseAndNotRetried() {
        lead(1, 1, first);
        PartitionCall call = produce(50);
        PartitionCommand.Produce sent = first.expectMessageClass(PartitionCommand.Produce.class);
        call.cancel();
        produce(2);
        PartitionCommand.Produce behind = first.expectMessageClass(PartitionCommand.Produce.class);
        assertThat(gateway.pendingBytes()).isEqualTo(52);

        sent.replyTo().tell(new PartitionReply.NotLeader(sent.requestId(), OptionalInt.empty()));
        behind.replyTo().tell(new PartitionReply.NotLeader(behind.requestId(), OptionalInt.empty()));
        Await.untilAsserted(() -> assertThat(gateway.pendingBytes()).isEqualTo(2));
        lead(2, 2, second);

        assertThat(sizesSentTo(second, 1)).containsExactly(2);
    }

    private void awaitNothingPending() {
        Await.untilAsserted(() -> assertThat(gateway.pendingBytes()).isZero());
    }

    @Test
    void followerReadGoesToLocalReplica() throws Exception {
        lead(1, 1, first);
        hasLocalReplica = true;
        PartitionCall call = gateway.send(TARGET, new PartitionRequest.Fetch(5, 10, 1, 600, ANY_REPLICA), TIMEOUT);
        PartitionCommand.Fetch sent = localReplica.expectMessageClass(PartitionCommand.Fetch.class);
        assertThat(sent.mode()).isEqualTo(ANY_REPLICA);
        lead(2, 2, second);

        sent.replyTo().tell(new PartitionReply.Fetched(sent.requestId(), LogSlice.EMPTY, 0, 5));

        assertThat(awaitResponse(call)).isInstanceOf(PartitionReply.Fetched.class);
        first.expectNoMessage(Duration.ZERO);
        second.expectNoMessage(Duration.ZERO);
    }

    @Test
    void followerReadFallsBackToLeader() throws Exception {
        lead(1, 1, first);
        hasLocalReplica = true;
        for (boolean failed : new boolean[] {false, true}) {
            PartitionCall call =
                    gateway.send(TARGET, new PartitionRequest.Offsets(OptionalLong.empty(), ANY_REPLICA), TIMEOUT);
            PartitionCommand.GetOffsets sent = localReplica.expectMessageClass(PartitionCommand.GetOffsets.class);
            sent.replyTo()
                    .tell(
                            failed
                                    ? new PartitionReply.ReplicaFailed(sent.requestId(), "no disk")
                                    : new PartitionReply.NotLeader(sent.requestId(), OptionalInt.of(1)));
            PartitionCommand.GetOffsets retried = first.expectMessageClass(PartitionCommand.GetOffsets.class);
            retried.replyTo().tell(new PartitionReply.Offsets(retried.requestId(), 0, 5, Optional.empty()));
            assertThat(awaitResponse(call)).isInstanceOf(PartitionReply.Offsets.class);
        }
        localReplica.expectNoMessage(Duration.ZERO);
    }

    @Test
    void readGoesToLeaderWithoutLocalReplicaOrFollowerOptIn() {
        lead(1, 1, first);
        gateway.send(TARGET, new PartitionRequest.Fetch(5, 10, 1, 600, ANY_REPLICA), TIMEOUT);
        first.expectMessageClass(PartitionCommand.Fetch.class);
        hasLocalReplica = true;
        gateway.send(TARGET, new PartitionRequest.Fetch(5, 10, 1, 600, ReadMode.LEADER), TIMEOUT);
        first.expectMessageClass(PartitionCommand.Fetch.class);
        localReplica.expectNoMessage(Duration.ZERO);
    }

    @Test
    void cancelledFetchIsAbandonedAtItsReplica() {
        lead(1, 1, first);
        PartitionCall atLeader =
                gateway.send(TARGET, new PartitionRequest.Fetch(5, 10, 1, 600, ReadMode.LEADER), TIMEOUT);
        PartitionCommand.Fetch sent = first.expectMessageClass(PartitionCommand.Fetch.class);
        hasLocalReplica = true;
        PartitionCall atReplica = gateway.send(TARGET, new PartitionRequest.Fetch(5, 10, 1, 600, ANY_REPLICA), TIMEOUT);
        PartitionCommand.Fetch sentLocally = localReplica.expectMessageClass(PartitionCommand.Fetch.class);

        atLeader.cancel();
        atReplica.cancel();

        first.expectMessage(new PartitionCommand.CancelFetch(sent.requestId(), sent.replyTo()));
        localReplica.expectMessage(new PartitionCommand.CancelFetch(sentLocally.requestId(), sentLocally.replyTo()));
    }

    private boolean sendToLocalReplica(PartitionTarget partition, PartitionCommand command) {
        if (hasLocalReplica) {
            localReplica.ref().tell(command);
        }
        return hasLocalReplica;
    }

    private PartitionCall produce(int size) {
        return gateway.send(TARGET, new PartitionRequest.Produce(Payload.wrap(new byte[size]), 1), TIMEOUT);
    }

    private void lead(long term, int broker, TestProbe<PartitionCommand> leader) {
        view.leaders().put(TARGET.key(), new Leader(term, OptionalInt.of(broker), leader.ref()));
        changes.tell(new LeaderChanged(TARGET.key(), false));
    }

    private void lead(long term, OptionalInt broker) {
        view.leaders().put(TARGET.key(), new Leader(term, broker, null));
        changes.tell(new LeaderChanged(TARGET.key(), false));
    }

    private void advance(long millis) {
        settle();
        clock.addAndGet(millis);
        TIME.timePasses(Duration.ofMillis(millis));
    }

    /**
     * Waits until the router has processed all earlier messages. It relies on an expired request failing immediately.
     */
    private void settle() {
        PartitionCall marker = gateway.send(new PartitionTarget("marker", 99, 0), OFFSETS, Long.MIN_VALUE);
        awaitError(marker);
    }

    private static List<Integer> sizesSentTo(TestProbe<PartitionCommand> leader, int count) {
        return leader.receiveSeveralMessages(count).stream()
                .map(command -> ((PartitionCommand.Produce) command).batches().sizeBytes())
                .toList();
    }

    private static PartitionReply awaitResponse(PartitionCall call) throws Exception {
        return call.response().toCompletableFuture().get(Await.TIMEOUT.toSeconds(), TimeUnit.SECONDS);
    }

    private static ApiError awaitError(PartitionCall call) {
        try {
            throw new AssertionError("succeeded with " + awaitResponse(call));
        } catch (ExecutionException e) {
            return ((ApiException) Objects.requireNonNull(e.getCause())).error();
        } catch (Exception e) {
            throw new AssertionError(e);
        }
    }
}
