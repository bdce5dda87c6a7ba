package io.millrace.client.internal.queue;

import static io.millrace.client.ClientFixture.failureOf;
import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import io.micrometer.core.instrument.Tags;
import io.micrometer.core.instrument.simple.SimpleMeterRegistry;
import io.millrace.client.common.ErrorCode;
import io.millrace.client.common.HostPort;
import io.millrace.client.common.MillraceException;
import io.millrace.client.common.RetryPolicy;
import io.millrace.client.internal.network.ClientSettings;
import io.millrace.client.internal.network.SessionStream;
import io.millrace.client.internal.util.Timers;
import io.millrace.client.metrics.QueueConsumerMetrics;
import io.millrace.client.queue.MessageHandler;
import io.millrace.client.queue.QueueConsumer;
import io.millrace.client.queue.QueueMessage;
import io.millrace.client.queue.QueueSettings;
import io.millrace.client.tracing.Tracing;
import io.millrace.protocol.v1.ErrorReason;
import io.millrace.protocol.v1.LeasedMessages;
import io.millrace.protocol.v1.QueueSubscribed;
import io.millrace.protocol.v1.ReceiveRequest;
import io.millrace.protocol.v1.ReceiveResponse;
import io.millrace.protocol.v1.Settlement;
import io.millrace.protocol.v1.Settlement.Action;
import io.millrace.protocol.v1.SettlementResult;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.Queue;
import java.util.Random;
import java.util.concurrent.BlockingQueue;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.ConcurrentLinkedQueue;
import java.util.concurrent.CountDownLatch;
import java.util.concurrent.LinkedBlockingQueue;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.atomic.AtomicBoolean;
import java.util.concurrent.atomic.AtomicLong;
import java.util.function.BooleanSupplier;
import java.util.function.Consumer;
import org.jspecify.annotations.Nullable;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.Timeout;

/** Tests the queue consumer against a scripted stream, in virtual time. The test's thread runs all client tasks. */
@Timeout(180)
class DefaultQueueConsumerTest {
    private static final Duration LEASE = Duration.ofSeconds(30);
    private static final long LEASE_ID = 77;
    private static final Duration SECOND = Duration.ofSeconds(1);
    private static final QueueSettings ON_DEMAND = QueueSettings.DEFAULT.withPrefetch(0);
    static final ClientSettings CLIENT = new ClientSettings(
            HostPort.parseList("localhost:1"),
            Duration.ofSeconds(30),
            Duration.ofSeconds(10),
            SECOND,
            SECOND,
            RetryPolicy.DEFAULT,
            "",
            Tracing.NONE,
            "test",
            Duration.ofSeconds(30));

    private final BlockingQueue<Runnable> tasks = new LinkedBlockingQueue<>();
    private final ManualTimers timers = new ManualTimers();
    private final List<String> joinedAs = new ArrayList<>();
    private final List<Settlement> sent = new ArrayList<>();
    private FakeStream stream = new FakeStream(response -> {});
    private boolean confirming = true;
    private @Nullable ErrorCode connectError;

    @Test
    void keyRunAdvancesWithEachAcknowledgementAndEndsAtAFailure() {
        QueueConsumer queue = openWarm(QueueSettings.DEFAULT.withPrefetch(3).withKeyRuns(true));
        confirming = false;
        var first = queue.receiveAsync(1);
        runTasks();
        stream.deliver(/* isKeyRun= */ true, 0, 1, 2, 3);

        var second = queue.receiveAsync(1);
        runTasks();
        assertThat(second).isNotDone();
        assertThat(stream.credits).as("the credit for a message of another key").isOne();
        var unused = first.join().get(0).ack();
        runTasks();
        assertThat(second.join()).extracting(it -> it.record().offset()).containsExactly(1L);

        var third = queue.receiveAsync(1);
        unused = second.join().get(0).release("failed");
        confirming = true;
        stream.respond(SettlementResult.newBuilder());
        advance(LEASE);
        assertThat(third).isNotDone();
        assertThat(sent).extracting(Settlement::getOffsetsList).containsExactly(List.of(0L), List.of(1L));
        assertThat(queue.stats().inFlight()).isZero();
    }

    @Test
    void keyRunEndsWhenAnEarlierAcknowledgementFails() {
        QueueConsumer queue = openWarm(QueueSettings.DEFAULT.withPrefetch(3).withKeyRuns(true));
        confirming = false;
        var first = queue.receiveAsync(1);
        runTasks();
        stream.deliver(/* isKeyRun= */ true, 0, 1, 2);
        var _ = first.join().get(0).ack();
        QueueMessage second = queue.receiveAsync(1).join().get(0);
        runTasks();

        stream.refuse(ErrorReason.LEASE_EXPIRED);

        assertThat(second.ack()).isCompletedExceptionally();
        var third = queue.receiveAsync(1);
        runTasks();
        assertThat(third).isNotDone();
    }

    @Test
    void keyRunEndsWithTheLeaseOfAnUnconfirmedEarlierMessage() {
        QueueConsumer queue = openWarm(QueueSettings.DEFAULT.withPrefetch(3).withKeyRuns(true));
        var received = queue.receiveAsync(1);
        runTasks();
        stream.deliver(/* isKeyRun= */ true, 0, 1);
        QueueMessage first = received.join().get(0);
        advance(Duration.ofSeconds(5));
        var unused = first.renew(); // Its lease now ends at 35 s, and that of the follower at 40 s after a renewal.
        advance(Duration.ofSeconds(7));

        confirming = false;
        unused = first.ack();
        QueueMessage second = queue.receiveAsync(1).join().get(0);
        advance(Duration.ofSeconds(24));

        assertThat(second.ack()).isCompletedExceptionally();
    }

    @Test
    void workerSendsItsAcknowledgementAndItsNextCreditInOneRequest() throws InterruptedException {
        QueueConsumer queue = open(ON_DEMAND);
        var _ = queue.processAsync(message -> {});
        for (int offset = 0; offset < 200; offset++) {
            runUntil(() -> stream.credits == 1);
            runTasks();
            stream.deliver(offset);
        }
        runUntil(() -> sent.size() == 200);

        assertThat(stream.requests)
                .filteredOn(request -> request.getSettlementsCount() > 0)
                .allMatch(request -> request.getCredits() == 1);
        var closed = queue.closeAsync();
        runUntil(closed::isDone);
    }

    @Test
    void metersCountOnlyConfirmedSettlements() {
        QueueConsumer queue = open(ON_DEMAND);
        var registry = new SimpleMeterRegistry();
        new QueueConsumerMetrics(queue, Tags.empty()).bindTo(registry);
        var received = queue.receiveAsync(7);
        runTasks();
        stream.deliver(0, 1, 2, 3, 4, 5, 6);
        List<QueueMessage> messages = received.join();
        var settled = CompletableFuture.allOf(
                messages.get(3).ack(),
                messages.get(1).release("busy"),
                messages.get(2).release("busy"));
        runTasks();
        assertThat(settled).isCompleted();
        confirming = false;
        var refused = messages.get(0).reject("invalid");
        runTasks();
        stream.refuse(ErrorReason.UNKNOWN_TOPIC);
        assertThat(refused).isCompletedExceptionally();

        assertThat(registry.get("millrace.queue.consumer.messages.received")
                        .functionCounter()
                        .count())
                .isEqualTo(7);
        assertThat(registry.get("millrace.queue.consumer.messages.acknowledged")
                        .functionCounter()
                        .count())
                .isEqualTo(1);
        assertThat(registry.get("millrace.queue.consumer.messages.released")
                        .functionCounter()
                        .count())
                .isEqualTo(2);
        assertThat(registry.get("millrace.queue.consumer.messages.rejected")
                        .functionCounter()
                        .count())
                .isZero();
        assertThat(registry.get("millrace.queue.consumer.messages.in.flight")
                        .gauge()
                        .value())
                .isEqualTo(3);
    }

    @Test
    void creditsFollowDemandUpToTheInFlightLimit() {
        QueueConsumer queue = openWarm(QueueSettings.DEFAULT.withPrefetch(1).withInFlightMax(4));
        assertThat(queue.ready()).isCompleted();
        assertThat(stream.credits).isZero();

        var first = queue.receiveAsync(2);
        runTasks();
        assertThat(stream.credits).isEqualTo(3);
        stream.deliver(0, 1, 2);
        assertThat(first.join()).hasSize(2);
        assertThat(queue.receiveAsync(9).join()).hasSize(1);
        assertThat(queue.receiveAsync(9)).isNotDone();
        runTasks();
        assertThat(stream.credits).isEqualTo(1);

        var acks = first.join().stream().map(QueueMessage::ack).toList();
        runTasks();
        assertThat(acks).allMatch(CompletableFuture::isDone);
        assertThat(sent).extracting(Settlement::getOffsetsList).containsExactly(List.of(0L, 1L));
        assertThat(stream.credits).isEqualTo(3);
    }

    @Test
    void byteLimitCountsPrefetchedAndUnconfirmedMessagesAlsoOnANewStream() {
        var queue = (DefaultQueueConsumer) openWarm(QueueSettings.DEFAULT.withPrefetch(9));
        var first = queue.receiveAsync(1);
        runTasks();
        queue.shareBuffer(4 << 20);
        runTasks();
        assertThat(stream.bytesLimit).as("two records of two bytes").isEqualTo(4);
        stream.deliver(1, 2);
        assertThat(stream.bytesLimit).isEqualTo(6);
        stream.deliver(3);

        confirming = false;
        var _ = first.join().get(0).ack();
        stream.cancel("outage");
        advance(Duration.ofMillis(300));
        assertThat(joinedAs).hasSize(2);
        assertThat(stream.bytesLimit).isZero();
        assertThat(queue.receive(2, Duration.ZERO)).hasSize(2);
        runTasks();
        assertThat(stream.bytesLimit).isEqualTo(2);
    }

    @Test
    void longerCloseTimeoutReplacesTheSetting() throws Exception {
        QueueConsumer queue = open(QueueSettings.DEFAULT.withShutdownTimeout(SECOND));
        var done = startHandler(queue, message -> new CountDownLatch(1).await());
        var _ = queue.closeAsync(Duration.ofMinutes(3));
        advance(Duration.ofMinutes(1));
        assertThat(done).isNotDone();
        advance(Duration.ofMinutes(1));
        assertThat(done).isCompleted();
    }

    @Test
    void requestThatIsWithdrawnWhileItIsServedLosesNoMessage() {
        QueueConsumer queue = open(ON_DEMAND);
        var first = queue.receiveAsync(1);
        var second = queue.receiveAsync(1);
        var cancelled = first.thenApply(messages -> second.cancel(false));
        runTasks();
        stream.deliver(0, 1);

        assertThat(cancelled).isCompletedWithValue(true);
        assertThat(queue.receive(9, Duration.ZERO).get(0).record().offset()).isEqualTo(1);
    }

    @Test
    void acknowledgementIsRepeatedOnANewStreamOfTheSameMember() {
        QueueConsumer queue = open(ON_DEMAND);
        QueueMessage message = receiveOne(queue);
        confirming = false;
        var ack = message.ack();
        assertThat(queue.receiveAsync(5)).isNotDone();
        advance(SECOND);
        assertThat(ack).isNotDone();

        confirming = true;
        advance(CLIENT.attemptTimeout());

        assertThat(ack).isCompleted();
        assertThat(joinedAs).containsExactly("", "member");
        assertThat(stream.credits).isEqualTo(5);
        assertThatThrownBy(message::ack).isInstanceOf(IllegalStateException.class);
    }

    @Test
    void errorAfterAnUnknownOutcomeIsReportedAsUnknown() {
        confirming = false;
        var ack = receiveOne(open(ON_DEMAND)).ack();
        runTasks();
        stream.refuse(ErrorReason.OUTCOME_UNKNOWN);
        assertThat(sent).hasSize(1);
        advance(SECOND);
        assertThat(sent).hasSize(2);
        stream.refuse(ErrorReason.UNKNOWN_TOPIC);

        assertThat(failureOf(ack).errorCode()).isEqualTo(ErrorCode.UNKNOWN_TOPIC);
        assertThat(failureOf(ack).isOutcomeUnknown()).isTrue();
    }

    @Test
    void outageExpiresAcknowledgementsAndPrefetchedMessagesButNotTheConsumer() {
        QueueConsumer queue = openWarm(QueueSettings.DEFAULT.withPrefetch(1));
        QueueMessage message = receiveOne(queue);
        stream.deliver(1);
        connectError = ErrorCode.CONNECTION_FAILED;
        stream.cancel("outage");
        var ack = message.ack();
        advance(LEASE);

        assertThat(failureOf(ack).errorCode()).isEqualTo(ErrorCode.REQUEST_TIMED_OUT);
        assertThat(queue.receiveAsync(1)).isNotDone();
        connectError = null;
        advance(SECOND);
        assertThat(stream.credits).isOne();
    }

    @Test
    void renewRestartsTheProcessingTimeout() {
        QueueMessage message = receiveOne(open(ON_DEMAND));
        advance(Duration.ofMinutes(4));
        var renewed = message.renew();
        advance(Duration.ofMinutes(4));
        assertThat(renewed).isCompleted();
        assertThat(sent).extracting(Settlement::getAction).containsOnly(Action.RENEW);

        advance(Duration.ofMinutes(1));
        assertThat(failureOf(message.ack())).hasMessageContaining("processingTimeout");
    }

    @Test
    void requestedMessagesWaitForTheNextPollUntilTheProcessingTimeout() {
        QueueConsumer queue = open(QueueSettings.DEFAULT);
        assertThat(queue.receive(2, Duration.ZERO)).isEmpty();
        runTasks();
        stream.deliver(0, 1);
        advance(Duration.ofMinutes(4));
        assertThat(sent).extracting(Settlement::getAction).doesNotContain(Action.RETURN);

        advance(Duration.ofMinutes(2));
        assertThat(sent)
                .extracting(Settlement::getAction)
                .containsOnlyOnce(Action.RETURN)
                .doesNotContain(Action.RELEASE);
    }

    @Test
    void blockedMessagesTimeOutOnlyIfTheApplicationStopsReceiving() {
        QueueConsumer queue = openWarm(QueueSettings.DEFAULT.withPrefetch(2).withKeyRuns(true));
        var first = queue.receiveAsync(1);
        runTasks();
        stream.deliver(/* isKeyRun= */ true, 0, 1, 2);
        QueueMessage message = first.join().getFirst();

        for (int offset = 1; offset <= 2; offset++) {
            advance(Duration.ofMinutes(4));
            var _ = message.ack();
            message = queue.receiveAsync(1).join().getFirst();
            assertThat(message.record().offset()).isEqualTo(offset);
        }
    }

    /** The broker takes the rest of the run back with it. */
    @Test
    void overdueKeyRunIsReturnedByItsFirstMessage() {
        QueueConsumer queue = openWarm(QueueSettings.DEFAULT.withPrefetch(3).withKeyRuns(true));
        receiveOne(queue);
        stream.deliver(/* isKeyRun= */ true, 1, 2, 3);
        advance(SECOND);

        assertThat(sent).extracting(Settlement::getAction).containsExactly(Action.RETURN);
        assertThat(sent.getFirst().getOffsetsList()).containsExactly(1L);
        assertThat(queue.stats().inFlight()).isOne();
    }

    /** A broker of release 4.0.0 ignores the id, so the message must not come back before the result. */
    @Test
    void returnIsRepeatedWithItsLeaseIdBeforeANewStreamGetsCredits() {
        QueueConsumer queue = openWarm(QueueSettings.DEFAULT.withPrefetch(1));
        receiveOne(queue);
        confirming = false;
        stream.deliver(1);
        advance(SECOND);
        stream.cancel("outage");
        var _ = queue.receiveAsync(1);
        advance(SECOND);

        assertThat(sent).extracting(Settlement::getAction).containsExactly(Action.RETURN, Action.RETURN);
        assertThat(sent).extracting(Settlement::getLeaseId).containsOnly(LEASE_ID);
        assertThat(stream.credits).isZero();

        stream.respond(SettlementResult.newBuilder());
        assertThat(stream.credits).isPositive();
        assertThat(queue.stats().inFlight()).isOne();
    }

    @Test
    void returnIsNotRepeatedOnceItsMessageHasComeBack() {
        QueueConsumer queue = openWarm(QueueSettings.DEFAULT.withPrefetch(2));
        var _ = queue.receiveAsync(1);
        runTasks();
        confirming = false;
        stream.deliver(1, 0);
        advance(SECOND);
        stream.refuse(ErrorReason.OUTCOME_UNKNOWN);

        var again = queue.receiveAsync(1);
        stream.deliver(0);
        advance(SECOND);

        assertThat(again).isCompleted();
        assertThat(sent).extracting(Settlement::getAction).containsExactly(Action.RETURN);
        assertThat(queue.stats().inFlight()).isEqualTo(2);
    }

    @Test
    void acknowledgementOfAHandlerLingersUntilTheConsumerCloses() throws InterruptedException {
        QueueConsumer queue = openWarm(ON_DEMAND.withWorkers(2));
        var _ = queue.processAsync(message -> {});
        runUntil(() -> stream.credits == 2);
        confirming = false;
        stream.deliver(0);
        runUntil(() -> !sent.isEmpty());
        assertThat(stream.requests.getLast().getMayLinger()).isTrue();

        var closed = queue.closeAsync();
        runTasks();
        assertThat(stream.requests.getLast().getMayLinger()).isFalse();
        stream.respond(SettlementResult.newBuilder());
        runUntil(closed::isDone);
    }

    @Test
    void acknowledgementDoesNotLingerIfTheApplicationCanWaitForIt() {
        QueueConsumer queue = openWarm(QueueSettings.DEFAULT.withPrefetch(5));
        var _ = receiveOne(queue).ack();
        runTasks();

        assertThat(stream.credits).isPositive();
        assertThat(stream.requests.getLast().getSettlementsCount()).isOne();
        assertThat(stream.requests.getLast().getMayLinger()).isFalse();
    }

    @Test
    void acknowledgementDoesNotLingerIfTheNextCreditWaitsForIt() throws InterruptedException {
        QueueConsumer queue = openWarm(ON_DEMAND.withWorkers(2).withInFlightMax(1));
        var _ = queue.processAsync(message -> {});
        runUntil(() -> stream.credits == 1);
        stream.deliver(0);
        runUntil(() -> !sent.isEmpty());

        assertThat(stream.requests)
                .filteredOn(request -> request.getSettlementsCount() > 0)
                .noneMatch(ReceiveRequest::getMayLinger);
        runUntil(queue.closeAsync()::isDone);
    }

    @Test
    void hungHandlerIsInterruptedAndItsResultIgnored() throws Exception {
        QueueConsumer queue = open(QueueSettings.DEFAULT.withProcessingTimeout(Duration.ofSeconds(25)));
        AtomicBoolean interrupted = new AtomicBoolean();
        var done = startHandler(queue, message -> {
            try {
                new CountDownLatch(1).await();
            } catch (InterruptedException e) {
                interrupted.set(true);
            }
        });
        advance(LEASE);
        runUntil(() -> stream.credits == 1);
        runUntil(queue.closeAsync()::isDone);

        assertThat(interrupted).isTrue();
        assertThat(sent).extracting(Settlement::getAction).containsExactly(Action.RENEW, Action.RENEW, Action.RELEASE);
        assertThat(sent.get(2).getReason()).contains("processingTimeout");
        assertThat(done).isCompleted();
    }

    @Test
    void closeWaitsForTheHandlerAndItsConfirmation() throws Exception {
        QueueConsumer queue = open(ON_DEMAND);
        CountDownLatch finish = new CountDownLatch(1);
        var done = startHandler(queue, message -> finish.await());
        confirming = false;
        var closed = queue.closeAsync();
        advance(SECOND);
        finish.countDown();
        runUntil(() -> !sent.isEmpty());
        assertThat(stream.ended).isNotDone();

        stream.respond(SettlementResult.newBuilder());
        runUntil(closed::isDone);
        assertThat(sent).extracting(Settlement::getAction).containsExactly(Action.ACKNOWLEDGE);
        assertThat(done).isCompleted();
    }

    @Test
    void closeGivesUpOnAHandlerThatIgnoresInterrupts() throws Exception {
        QueueConsumer queue = open(QueueSettings.DEFAULT.withShutdownTimeout(SECOND));
        CompletableFuture<Void> finish = new CompletableFuture<>();
        var done = startHandler(queue, message -> finish.join());
        assertThat(queue.closeAsync()).isNotDone();
        advance(SECOND);

        assertThat(done).isCompleted();
        assertThat(sent).isEmpty();
        finish.complete(null);
    }

    @Test
    void errorInAHandlerFailsOnlyItsMessage() throws Exception {
        for (Error error :
                List.of(new StackOverflowError(), new AssertionError(), new LinkageError(), new OutOfMemoryError())) {
            sent.clear();
            QueueConsumer queue = open(ON_DEMAND);
            var done = startHandler(queue, message -> {
                throw error;
            });
            runUntil(() -> stream.credits == 1 || done.isDone());

            assertThat(done).isNotDone();
            assertThat(sent).extracting(Settlement::getAction).containsExactly(Action.RELEASE);
            runUntil(queue.closeAsync()::isDone);
        }
    }

    /** With key order, another member may get this message and then the next one of its key. */
    @Test
    void handlerIsInterruptedWhenAnOutageOutlastsItsLease() throws Exception {
        QueueConsumer queue = open(ON_DEMAND);
        var ack = new CompletableFuture<CompletableFuture<Void>>();
        var done = startHandler(queue, message -> {
            try {
                new CountDownLatch(1).await();
            } catch (InterruptedException e) {
                ack.complete(message.ack());
            }
        });
        connectError = ErrorCode.CONNECTION_FAILED;
        stream.cancel("outage");
        advance(LEASE.minus(SECOND));
        assertThat(queue.stats().inFlight()).isEqualTo(1);
        advance(SECOND);

        assertThat(failureOf(ack.join())).hasMessageContaining("lease.ms");
        assertThat(done).isNotDone();
        var _ = queue.closeAsync();
        advance(QueueSettings.DEFAULT.shutdownTimeout());
    }

    @Test
    void closeDuringAReconnectReturnsThePrefetchedMessages() {
        QueueConsumer queue = openWarm(QueueSettings.DEFAULT.withPrefetch(2));
        var first = queue.receiveAsync(1);
        runTasks();
        stream.deliver(0, 1, 2);
        assertThat(first.join()).hasSize(1);
        stream.cancel("the broker stops");

        var closed = queue.closeAsync();
        advance(LEASE.dividedBy(6));

        assertThat(closed).isCompleted();
        assertThat(sent).extracting(Settlement::getAction).containsOnly(Settlement.Action.RETURN);
        assertThat(sent.stream().flatMap(it -> it.getOffsetsList().stream())).containsExactly(1L, 2L);
    }

    @Test
    void closeFailsUnconfirmedSettlementsAtItsDeadline() {
        QueueConsumer queue = open(QueueSettings.DEFAULT.withShutdownTimeout(SECOND));
        confirming = false;
        var ack = receiveOne(queue).ack();
        var closed = queue.closeAsync();
        advance(SECOND);

        assertThat(closed).isCompleted();
        assertThat(failureOf(ack).errorCode()).isEqualTo(ErrorCode.CLOSED);
        assertThat(failureOf(ack).isOutcomeUnknown()).isTrue();
    }

    @Test
    void permanentErrorFailsWaitingAndLaterCalls() {
        QueueConsumer queue = open(ON_DEMAND);
        var ack = receiveOne(queue).ack();
        var waiting = queue.receiveAsync(1);
        stream.ended.completeExceptionally(error(ErrorCode.NOT_AUTHORIZED));
        runTasks();

        assertThat(List.of(failureOf(ack), failureOf(waiting), failureOf(queue.receiveAsync(1))))
                .extracting(MillraceException::errorCode)
                .containsOnly(ErrorCode.NOT_AUTHORIZED);
        assertThat(queue.closeAsync()).isCompleted();
    }

    private QueueConsumer open(QueueSettings settings) {
        QueueConnection.Connector connector = (memberId, onResponse) -> {
            if (connectError != null) {
                return CompletableFuture.failedFuture(error(connectError));
            }
            joinedAs.add(memberId);
            stream = new FakeStream(onResponse);
            return CompletableFuture.completedFuture(stream);
        };
        QueueConsumer queue =
                new DefaultQueueConsumer("group", settings, CLIENT, connector, tasks::add, timers, new Random(1));
        runTasks();
        return queue;
    }

    /** Opens a consumer that has measured a round trip, and whose next request fills the whole prefetch. */
    private QueueConsumer openWarm(QueueSettings settings) {
        QueueConsumer queue = open(settings);
        int count = Math.max(1, settings.prefetch());
        var received = queue.receiveAsync(count);
        runTasks();
        stream.deliver(new long[count]);
        for (QueueMessage message : received.join()) {
            var _ = message.ack();
        }
        runTasks();
        sent.clear();
        return queue;
    }

    private QueueMessage receiveOne(QueueConsumer queue) {
        var received = queue.receiveAsync(1);
        runTasks();
        stream.deliver(0);
        return received.join().get(0);
    }

    /** Returns once the handler is running with a message. */
    private CompletableFuture<Void> startHandler(QueueConsumer queue, MessageHandler handler) throws Exception {
        CountDownLatch started = new CountDownLatch(1);
        var done = queue.processAsync(message -> {
            started.countDown();
            handler.handle(message);
        });
        runUntil(() -> stream.credits == 1);
        stream.deliver(0);
        started.await();
        return done;
    }

    private void runTasks() {
        while (!tasks.isEmpty()) {
            tasks.remove().run();
        }
    }

    private void runUntil(BooleanSupplier condition) throws InterruptedException {
        while (!condition.getAsBoolean()) {
            tasks.take().run();
        }
    }

    private void advance(Duration time) {
        runTasks();
        for (int step = 0; step < time.toMillis() / 100; step++) {
            long now = timers.now.addAndGet(TimeUnit.MILLISECONDS.toNanos(100));
            timers.scheduled.removeIf(timer -> timer.getKey() <= now && tasks.add(timer.getValue()));
            runTasks();
        }
    }

    private static MillraceException error(ErrorCode code) {
        return new MillraceException(code, "injected by the test", Map.of());
    }

    static final class ManualTimers implements Timers {
        final AtomicLong now = new AtomicLong();
        final Queue<Map.Entry<Long, Runnable>> scheduled = new ConcurrentLinkedQueue<>();

        @Override
        public long nanoTime() {
            return now.get();
        }

        @Override
        public long currentTimeMillis() {
            return TimeUnit.NANOSECONDS.toMillis(now.get());
        }

        @Override
        public void schedule(Duration delay, Runnable task) {
            scheduled.add(Map.entry(now.get() + delay.toNanos(), task));
        }
    }

    private final class FakeStream implements SessionStream<ReceiveRequest, ReceiveResponse> {
        final CompletableFuture<Void> ended = new CompletableFuture<>();
        final Consumer<ReceiveResponse> responses;
        final List<ReceiveRequest> requests = new ArrayList<>();
        int credits;
        long bytesLimit;

        FakeStream(Consumer<ReceiveResponse> responses) {
            this.responses = responses;
        }

        void deliver(long... offsets) {
            deliver(/* isKeyRun= */ false, offsets);
        }

        void deliver(boolean isKeyRun, long... offsets) {
            credits -= offsets.length;
            assertThat(credits).isNotNegative();
            var messages = LeasedMessages.newBuilder()
                    .setTopic("jobs")
                    .setLeaseMillis((int) LEASE.toMillis())
                    .setLeaseId(LEASE_ID)
                    .setIsKeyRun(isKeyRun);
            for (long offset : offsets) {
                messages.addDeliveryCounts(1).addRecordsBuilder().setOffset(offset);
            }
            responses.accept(ReceiveResponse.newBuilder().addMessages(messages).build());
            runTasks();
        }

        void refuse(ErrorReason reason) {
            var result = SettlementResult.newBuilder();
            result.addFailuresBuilder()
                    .setTopic("jobs")
                    .addOffsets(0)
                    .getErrorBuilder()
                    .setReason(reason);
            respond(result);
        }

        void respond(SettlementResult.Builder result) {
            responses.accept(ReceiveResponse.newBuilder().addResults(result).build());
            runTasks();
        }

        @Override
        public ReceiveResponse firstResponse() {
            return ReceiveResponse.newBuilder()
                    .setSubscribed(QueueSubscribed.newBuilder().setMemberId("member"))
                    .setHasSpareRetry(true)
                    .build();
        }

        @Override
        public void send(ReceiveRequest request) {
            requests.add(request);
            credits += request.getCredits();
            bytesLimit = request.getTotalBytesLimit();
            sent.addAll(request.getSettlementsList());
            if (confirming && request.getSettlementsCount() > 0) {
                tasks.add(() -> respond(SettlementResult.newBuilder()));
            }
        }

        @Override
        public void halfClose() {
            ended.complete(null);
        }

        @Override
        public void cancel(String reason) {
            ended.completeExceptionally(error(ErrorCode.CONNECTION_LOST));
        }

        @Override
        public CompletableFuture<Void> ended() {
            return ended;
        }
    }
}
