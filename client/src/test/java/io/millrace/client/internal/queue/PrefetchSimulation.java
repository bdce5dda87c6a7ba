package io.millrace.client.internal.queue;

import static org.assertj.core.api.Assertions.assertThat;

import io.millrace.client.internal.network.SessionStream;
import io.millrace.client.internal.util.Timers;
import io.millrace.client.queue.QueueConsumer;
import io.millrace.client.queue.QueueMessage;
import io.millrace.client.queue.QueueSettings;
import io.millrace.protocol.v1.LeasedMessages;
import io.millrace.protocol.v1.ReceiveRequest;
import io.millrace.protocol.v1.ReceiveResponse;
import io.millrace.protocol.v1.Settlement;
import io.millrace.protocol.v1.SettlementResult;
import java.time.Duration;
import java.util.Comparator;
import java.util.List;
import java.util.PriorityQueue;
import java.util.Random;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.TimeUnit;
import java.util.function.Consumer;

/**
 * A real queue consumer with a model of its application and its broker, in virtual time. The broker has one request for
 * messages in flight at a time, and each request takes a round trip.
 */
final class PrefetchSimulation implements Timers {
    private static final int RESPONSE_MESSAGES_MAX = 2_000;

    private record Event(long atNanos, long sequence, Runnable task) {}

    /** How long a job takes on average. */
    Duration job;

    /** Whether all messages have one key, and are sent as key runs. */
    boolean hasOneKey;

    /** Whether the current pause of a polling loop never ends. */
    boolean hasStoppedPolling;

    long finished;
    long returned;
    long leased;

    /** The most messages that were leased, and neither finished nor returned. */
    long heldMax;

    private final PriorityQueue<Event> events =
            new PriorityQueue<>(Comparator.comparingLong(Event::atNanos).thenComparingLong(Event::sequence));
    private final Random random;
    private final Duration roundTrip;
    private final QueueSettings settings;
    private final ReceiveResponse firstResponse;
    private final Broker broker = new Broker();
    private final QueueConsumer consumer;
    private long nowNanos;
    private long sequence;
    private long backlog;

    PrefetchSimulation(long seed, QueueSettings settings, Duration job, Duration roundTrip) {
        this(seed, settings, job, roundTrip, spareRetry(true));
    }

    PrefetchSimulation(
            long seed, QueueSettings settings, Duration job, Duration roundTrip, ReceiveResponse firstResponse) {
        this.firstResponse = firstResponse;
        this.random = new Random(seed);
        this.settings = settings;
        this.job = job;
        this.roundTrip = roundTrip;
        QueueConnection.Connector connector = (memberId, onResponse) -> {
            broker.responses = onResponse;
            return CompletableFuture.completedFuture(broker);
        };
        this.consumer = new DefaultQueueConsumer(
                "group",
                settings,
                DefaultQueueConsumerTest.CLIENT,
                connector,
                task -> schedule(Duration.ZERO, task),
                this,
                random);
    }

    /** Starts workers that each take one message at a time, as those of a {@link HandlerPool} do. */
    PrefetchSimulation startWorkers() {
        for (int i = 0; i < settings.workers(); i++) {
            work();
        }
        return this;
    }

    private void work() {
        var _ = consumer.receiveAsync(1).thenAccept(messages -> process(messages.getFirst(), this::work));
    }

    /** Starts a stream with one request at a time and several jobs in parallel, like Akka's {@code mapAsync}. */
    PrefetchSimulation startStream(int parallelism) {
        new Runnable() {
            private int free = parallelism;

            @Override
            public void run() {
                var _ = consumer.receiveAsync(1).thenAccept(messages -> {
                    process(messages.getFirst(), () -> {
                        if (free++ == 0) {
                            run();
                        }
                    });
                    if (--free > 0) {
                        schedule(Duration.ZERO, this);
                    }
                });
            }
        }.run();
        return this;
    }

    /** Starts a loop that takes batches without waiting until it gets none, and then pauses. */
    PrefetchSimulation startPolling(int batchSize, Duration pause) {
        List<QueueMessage> batch = consumer.receive(batchSize, Duration.ZERO);
        Duration time = batch.isEmpty() ? pause : vary(job).multipliedBy(batch.size());
        finishAfter(time, batch, () -> {
            if (!hasStoppedPolling || !batch.isEmpty()) {
                startPolling(batchSize, pause);
            }
        });
        return this;
    }

    /** Starts a loop that waits for batches until it has finished this many jobs, and whose last request times out. */
    PrefetchSimulation startDraining(int batchSize, int jobs) {
        CompletableFuture<List<QueueMessage>> request = consumer.receiveAsync(batchSize);
        if (finished == jobs) {
            schedule(Duration.ofMillis(100), () -> request.complete(List.of()));
        } else {
            var _ = request.thenAccept(batch ->
                    finishAfter(vary(job).multipliedBy(batch.size()), batch, () -> startDraining(batchSize, jobs)));
        }
        return this;
    }

    private void finishAfter(Duration time, List<QueueMessage> batch, Runnable next) {
        schedule(time, () -> {
            for (QueueMessage message : batch) {
                var _ = message.ack();
                finished++;
            }
            next.run();
        });
    }

    private void process(QueueMessage message, Runnable next) {
        finishAfter(vary(job), List.of(message), next);
    }

    static ReceiveResponse spareRetry(boolean hasSpareRetry) {
        return ReceiveResponse.newBuilder().setHasSpareRetry(hasSpareRetry).build();
    }

    void respond(ReceiveResponse response) {
        broker.responses.accept(response);
    }

    void produce(long messages) {
        backlog += messages;
        broker.acquire();
    }

    /** Returns how many jobs have finished in this time. */
    long runFor(Duration time) {
        long finishedBefore = finished;
        long endNanos = nowNanos + time.toNanos();
        while (!events.isEmpty() && events.element().atNanos() <= endNanos) {
            Event next = events.remove();
            nowNanos = next.atNanos();
            next.task().run();
        }
        nowNanos = endNanos;
        return finished - finishedBefore;
    }

    private Duration vary(Duration mean) {
        return Duration.ofNanos((long) (mean.toNanos() * random.nextDouble(0.7, 1.3)));
    }

    @Override
    public long nanoTime() {
        return nowNanos;
    }

    @Override
    public long currentTimeMillis() {
        return TimeUnit.NANOSECONDS.toMillis(nowNanos);
    }

    @Override
    public void schedule(Duration delay, Runnable task) {
        events.add(new Event(nowNanos + delay.toNanos(), sequence++, task));
    }

    private final class Broker implements SessionStream<ReceiveRequest, ReceiveResponse> {
        private final CompletableFuture<Void> ended = new CompletableFuture<>();
        private Consumer<ReceiveResponse> responses = response -> {};
        private long credits;
        private long messagesLimit;
        private long sent;
        private boolean isAcquiring;

        @Override
        public void send(ReceiveRequest request) {
            credits += request.getCredits();
            messagesLimit = request.getTotalMessagesLimit();
            for (Settlement settlement : request.getSettlementsList()) {
                leased -= settlement.getAction() == Settlement.Action.RENEW ? 0 : settlement.getOffsetsCount();
                if (settlement.getAction() == Settlement.Action.RETURN) {
                    returned += settlement.getOffsetsCount();
                    backlog += settlement.getOffsetsCount();
                }
            }
            if (request.getSettlementsCount() > 0) {
                var result = ReceiveResponse.newBuilder().addResults(SettlementResult.getDefaultInstance());
                schedule(vary(roundTrip), () -> responses.accept(result.build()));
            }
            acquire();
        }

        void acquire() {
            long count = Math.min(Math.min(credits, messagesLimit) - sent, Math.min(backlog, RESPONSE_MESSAGES_MAX));
            if (isAcquiring || count <= 0 || (hasOneKey && leased > 0)) {
                return;
            }
            isAcquiring = true;
            backlog -= count;
            leased += count;
            heldMax = Math.max(heldMax, sent + count - returned - finished);
            assertThat(leased).isLessThanOrEqualTo(settings.inFlightMax());
            var messages = LeasedMessages.newBuilder()
                    .setTopic("jobs")
                    .setLeaseMillis(30_000)
                    .setIsKeyRun(hasOneKey);
            for (int i = 0; i < count; i++) {
                messages.addDeliveryCounts(1).addRecordsBuilder().setOffset(sent++);
            }
            schedule(vary(roundTrip), () -> {
                isAcquiring = false;
                responses.accept(
                        ReceiveResponse.newBuilder().addMessages(messages).build());
                acquire();
            });
        }

        @Override
        public ReceiveResponse firstResponse() {
            return firstResponse;
        }

        @Override
        public void halfClose() {
            ended.complete(null);
        }

        @Override
        public void cancel(String reason) {
            throw new AssertionError(reason);
        }

        @Override
        public CompletableFuture<Void> ended() {
            return ended;
        }
    }
}
