package io.millrace.connectors.contract;

import static org.assertj.core.api.Assertions.assertThat;

import io.millrace.client.MillraceClient;
import io.millrace.client.producer.ProducerRecord;
import io.millrace.client.producer.ProducerSettings;
import io.millrace.protocol.Bytes;
import io.millrace.testing.Await;
import io.millrace.testkit.EmbeddedCluster;
import java.time.Duration;
import java.util.ArrayDeque;
import java.util.ArrayList;
import java.util.Deque;
import java.util.HashSet;
import java.util.List;
import java.util.Queue;
import java.util.Set;
import java.util.UUID;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.ConcurrentLinkedQueue;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.atomic.AtomicBoolean;
import java.util.function.Consumer;
import java.util.function.IntConsumer;
import java.util.stream.IntStream;
import java.util.stream.Stream;
import org.junit.jupiter.api.AfterAll;
import org.junit.jupiter.api.BeforeAll;
import org.junit.jupiter.api.DynamicTest;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.TestFactory;

/**
 * The guarantees in the client guide's table, for every {@link Receiver}. Each case runs for all receivers at the same
 * time, so that they share its waits and its outage, and reports one result for each.
 */
@Tag("slow")
class ReceiverContractTest {
    /** The timeout of a call. The outages last several times as long. */
    private static final Duration CALL_TIMEOUT = Duration.ofSeconds(2);

    private static final Duration WORK = Duration.ofMillis(200);
    private static final EmbeddedCluster CLUSTER = EmbeddedCluster.start();
    private static final MillraceClient SENDER = CLUSTER.client();

    private final List<Application> applications =
            Stream.of(Receiver.values()).map(Application::new).toList();

    @BeforeAll
    static void createOutput() {
        SENDER.admin().createTopic("output", 1, 1);
    }

    @AfterAll
    static void stop() {
        SENDER.close();
        CLUSTER.close();
    }

    @TestFactory
    Stream<DynamicTest> slowHandlerGetsEverythingAndItsProgressIsSaved() {
        return finish(app -> {
            app.send((int) Receiver.TRANSACTION_TIMEOUT.dividedBy(WORK) + 15);
            var slow = app.start(number -> pause(WORK));
            app.awaitAllHandled();
            slow.closer().run();
            app.assertSuccessorRepeatsNothing();
        });
    }

    @TestFactory
    Stream<DynamicTest> largeBacklogIsHandled() {
        return finish(app -> {
            app.send(app.receiver == Receiver.HALF_MESSAGE_CHECKER ? 300 : 3_000);
            app.start(number -> {});
            app.awaitAllHandled();
        });
    }

    @TestFactory
    Stream<DynamicTest> failedMessageIsDeliveredAgain() {
        return deliversAgainAfter(() -> {
            throw new IllegalStateException("injected by the test");
        });
    }

    @TestFactory
    Stream<DynamicTest> errorInAHandlerCountsAsAnException() {
        return deliversAgainAfter(() -> {
            throw new StackOverflowError("injected by the test");
        });
    }

    private Stream<DynamicTest> deliversAgainAfter(Runnable failure) {
        return finish(app -> {
            app.send(10);
            AtomicBoolean hasFailed = new AtomicBoolean();
            var first = app.start(number -> {
                if (number == 5 && !hasFailed.getAndSet(true)) {
                    failure.run();
                }
            });
            if (!app.receiver.retriesFailedMessages()) {
                assertThat(first.ended())
                        .failsWithin(Await.TIMEOUT)
                        .withThrowableThat()
                        .withStackTraceContaining("injected by the test");
                first.closer().run();
                app.start(number -> {});
            }
            app.awaitAllHandled();
        });
    }

    @TestFactory
    Stream<DynamicTest> blockedHandlerDoesNotBlockClosing() {
        return finish(app -> {
            app.send(10);
            app.shutdownTimeout = Duration.ofSeconds(1);
            var entered = new CompletableFuture<Integer>();
            var blocked = app.start(number -> {
                entered.complete(number);
                app.finished.join(); // ignores interrupts
            });
            entered.join();
            blocked.closer().run();
            app.start(number -> {});
            app.awaitAllHandled();
        });
    }

    @TestFactory
    Stream<DynamicTest> closeFinishesRunningHandlersAndLeavesTheRest() {
        return finish(app -> {
            app.send(100);
            var slow = app.start(number -> pause(WORK));
            Await.until("some messages are handled", () -> app.handled.size() >= 3);
            slow.closer().run();
            assertThat(app.handled).hasSizeLessThan(50);
            app.assertSuccessorRepeatsNothing();
        });
    }

    @TestFactory
    Stream<DynamicTest> newMemberGetsWorkWithoutWaitingForTheBacklog() {
        return finish(app -> {
            app.send(200);
            var handledBeforeHandover = new CompletableFuture<Integer>();
            app.start(number -> pause(handledBeforeHandover.isDone() ? Duration.ZERO : WORK));
            Await.until("some messages are handled", () -> app.handled.size() >= 3);
            app.start(number -> handledBeforeHandover.complete(app.handled.size()));
            assertThat(handledBeforeHandover.join()).isLessThan(80);
            app.awaitAllHandled();
        });
    }

    @TestFactory
    Stream<DynamicTest> subscriptionOutlastsAnOutageAtItsStart() {
        outage(app -> app.start(number -> {}));
        return finish(app -> {
            app.send(10);
            app.awaitAllHandled();
        });
    }

    /** A handler finishes during the outage, so its commit or acknowledgement times out. */
    @TestFactory
    Stream<DynamicTest> subscriptionOutlastsALaterOutage() {
        var isDown = new CompletableFuture<Boolean>();
        step(app -> {
            app.send(10);
            app.callTimeout = CALL_TIMEOUT;
            var entered = new CompletableFuture<Integer>();
            app.start(number -> {
                entered.complete(number);
                // The flow of a transaction must not outlast its timeout while the other receivers start.
                if (app.receiver != Receiver.TRANSACTIONAL_SOURCE) {
                    isDown.join();
                } else if (!isDown.isDone()) {
                    pause(WORK.multipliedBy(5));
                }
            });
            entered.join();
        });
        outage(app -> isDown.complete(true));
        return finish(app -> {
            app.send(10);
            app.awaitAllHandled();
        });
    }

    @TestFactory
    Stream<DynamicTest> subscriptionContinuesInARecreatedTopic() {
        return finish(app -> {
            app.send(10);
            app.start(number -> {});
            app.awaitAllHandled();
            SENDER.admin().deleteTopic(app.topic);
            pause(CALL_TIMEOUT);
            SENDER.admin().createTopic(app.topic, 2, 1);
            app.send(30);
            app.awaitAllHandled();
        });
    }

    @TestFactory
    Stream<DynamicTest> missingTopicDoesNotStopTheOthers() {
        return finish(app -> {
            String other = app.topic + "-other";
            app.topics.add(other);
            app.send(10);
            app.start(number -> {});
            app.awaitAllHandled();
            if (app.receiver != Receiver.HALF_MESSAGE_CHECKER) {
                SENDER.admin().createTopic(other, 2, 1);
                app.send(other, 10);
                app.awaitAllHandled();
                SENDER.admin().deleteTopic(other);
                app.send(10);
                app.awaitAllHandled();
            }
        });
    }

    /** Calls and records have no timeout of their own here, so only the deadline can end the closing. */
    @TestFactory
    Stream<DynamicTest> closeDuringAnOutageEndsAtItsDeadline() {
        var isDown = new CompletableFuture<Boolean>();
        step(app -> {
            app.send(10);
            app.callTimeout = Duration.ofHours(1);
            app.shutdownTimeout = Duration.ofSeconds(1);
            var entered = new CompletableFuture<Integer>();
            app.start(number -> {
                entered.complete(number);
                isDown.join();
            });
            entered.join();
        });
        CLUSTER.stopBroker(1);
        isDown.complete(true);
        try {
            return finish(app -> {
                MillraceClient client = app.clients.get(0);
                var unsent = client.newProducer(ProducerSettings.DEFAULT.withDeliveryTimeout(app.callTimeout))
                        .send(ProducerRecord.of(app.topic, Bytes.utf8("0")).withPartition(0));
                app.instances.getLast().closer().run();
                client.close();
                assertThat(unsent)
                        .failsWithin(Await.TIMEOUT)
                        .withThrowableThat()
                        .withMessageContaining("closed before the record was acknowledged");
            });
        } finally {
            CLUSTER.startBroker(1);
        }
    }

    private void outage(Consumer<Application> meanwhile) {
        applications.forEach(app -> app.callTimeout = CALL_TIMEOUT);
        CLUSTER.stopBroker(1);
        step(meanwhile);
        pause(CALL_TIMEOUT.multipliedBy(3));
        CLUSTER.startBroker(1);
    }

    /** Runs a step for each application that has not failed yet, and waits for all of them. */
    private void step(Consumer<Application> step) {
        applications.forEach(app -> app.result = app.result
                .thenRunAsync(() -> step.accept(app), Receiver.THREADS)
                .orTimeout(Await.TIMEOUT.toSeconds() + 10, TimeUnit.SECONDS));
        applications.forEach(app -> app.result.handle((done, failure) -> true).join());
    }

    private Stream<DynamicTest> finish(Consumer<Application> lastStep) {
        step(app -> {
            try (app) {
                lastStep.accept(app);
            }
        });
        return applications.stream()
                .map(app -> DynamicTest.dynamicTest(
                        app.receiver.name(),
                        () -> assertThat(app.result).as(app.receiver.name()).isCompleted()));
    }

    /** Stands for a handler's work or for the length of an outage. */
    private static void pause(Duration duration) {
        new CompletableFuture<Boolean>()
                .completeOnTimeout(true, duration.toMillis(), TimeUnit.MILLISECONDS)
                .join();
    }

    /** One receiver with its own topic. Each instance that it starts has a new client, as a new process would. */
    private static final class Application implements AutoCloseable {
        final Receiver receiver;
        final String topic;
        final List<String> topics = new ArrayList<>();
        final Queue<Integer> handled = new ConcurrentLinkedQueue<>();
        final CompletableFuture<Boolean> finished = new CompletableFuture<>();
        CompletableFuture<?> result = CompletableFuture.completedFuture(true);
        Duration callTimeout = Duration.ofSeconds(30);
        Duration shutdownTimeout = Duration.ofSeconds(30);

        private final List<MillraceClient> clients = new ArrayList<>();
        private final Deque<Receiver.Running> instances = new ArrayDeque<>();
        private int sent;

        Application(Receiver receiver) {
            this.receiver = receiver;
            this.topic = SENDER.admin()
                    .createTopic(receiver + "-" + UUID.randomUUID(), 2, 1)
                    .name();
            topics.add(topic);
        }

        void send(int count) {
            send(topic, count);
        }

        void send(String target, int count) {
            receiver.send(
                    SENDER, target, IntStream.range(sent, sent + count).boxed().toList());
            sent += count;
        }

        Receiver.Running start(IntConsumer work) {
            MillraceClient client = CLUSTER.clientBuilder()
                    .timeout(callTimeout)
                    .shutdownTimeout(shutdownTimeout)
                    .build();
            clients.add(client);
            instances.add(receiver.start(client, topics, shutdownTimeout, work.andThen(handled::add)));
            return instances.getLast();
        }

        void awaitAllHandled() {
            CompletableFuture<?> ended = instances.getLast().ended();
            Await.until(
                    sent + " messages are handled",
                    () -> new HashSet<>(handled).size(),
                    count -> count == sent || ended.isDone());
            assertThat(ended).isNotDone();
        }

        void assertSuccessorRepeatsNothing() {
            Set<Integer> before = new HashSet<>(handled);
            Queue<Integer> after = new ConcurrentLinkedQueue<>();
            send(2);
            start(after::add);
            awaitAllHandled();
            if (receiver.savesProgress()) {
                assertThat(after).doesNotContainAnyElementsOf(before);
            }
        }

        @Override
        public void close() {
            finished.complete(true);
            instances.forEach(instance -> instance.closer().run());
            clients.forEach(MillraceClient::close);
        }
    }
}
