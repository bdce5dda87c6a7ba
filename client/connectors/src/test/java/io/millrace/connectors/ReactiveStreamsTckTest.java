package io.millrace.connectors;

import static org.assertj.core.api.Assertions.assertThat;

import akka.stream.javadsl.AsPublisher;
import akka.stream.javadsl.Sink;
import akka.stream.javadsl.Source;
import io.millrace.client.queue.QueueSettings;
import java.lang.reflect.Method;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.Queue;
import java.util.concurrent.ConcurrentLinkedQueue;
import java.util.concurrent.ExecutorService;
import java.util.concurrent.Executors;
import java.util.concurrent.Future;
import java.util.function.Function;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.DynamicTest;
import org.junit.jupiter.api.TestFactory;
import org.reactivestreams.Publisher;
import org.reactivestreams.tck.PublisherVerification;
import org.reactivestreams.tck.TestEnvironment;

/** Runs the TCK's required and stochastic publisher tests on each source. They mostly wait, so they run in parallel. */
class ReactiveStreamsTckTest extends StreamTestBase {
    private final Queue<Control> running = new ConcurrentLinkedQueue<>();
    private final ExecutorService threads = Executors.newFixedThreadPool(16);

    @TestFactory
    List<DynamicTest> sourcesObeyTheSpecification() {
        write(0, numbers(0, 100));
        Subscription topic = Subscription.topics(input);
        Map<String, Function<SourceSettings<String, String>, Source<?, Control>>> sources = Map.of(
                "plain", own -> Consumers.plainSource(own, topic),
                "committable", own -> Consumers.committableSource(own, topic),
                "partitioned",
                        own -> Consumers.committablePartitionedSource(own, topic)
                                .flatMapMerge(2, pair -> pair.second()),
                "queue", own -> Consumers.queueSource(own, QueueSettings.DEFAULT.withPrefetch(20), input));
        List<DynamicTest> tests = new ArrayList<>();
        for (Method rule : PublisherVerification.class.getMethods()) {
            if (rule.getName().matches("(required|stochastic)_.*")) {
                sources.forEach((name, source) -> {
                    String title = name + " " + rule.getName();
                    if (rule.getName().contains("spec313")) {
                        tests.add(DynamicTest.dynamicTest(title, () -> verifyReferencesAreDropped(source, 100)));
                    } else {
                        Future<?> result = threads.submit(() -> rule.invoke(verification(source, 0)));
                        tests.add(0, DynamicTest.dynamicTest(title, result::get));
                    }
                });
            }
        }
        assertThat(tests).hasSizeGreaterThan(80);
        return tests;
    }

    /**
     * The TCK allows only 100 ms after its garbage collection, which another test's collection can use up. This rule
     * therefore runs last and alone. It says "eventually", so the wait grows; a leak fails every attempt.
     */
    private void verifyReferencesAreDropped(
            Function<SourceSettings<String, String>, Source<?, Control>> source, long waitMillis) throws Throwable {
        try {
            verification(source, waitMillis)
                    .required_spec313_cancelMustMakeThePublisherEventuallyDropAllReferencesToTheSubscriber();
        } catch (AssertionError e) {
            if (waitMillis > 5_000) {
                throw e;
            }
            verifyReferencesAreDropped(source, 2 * waitMillis);
        }
    }

    @AfterEach
    void stop() {
        threads.shutdownNow();
        running.stream().map(Control::shutdown).toList().forEach(StreamTestBase::join);
    }

    private PublisherVerification<Object> verification(
            Function<SourceSettings<String, String>, Source<?, Control>> source, long collectAfterMillis) {
        return new PublisherVerification<>(new TestEnvironment(30_000, 100, 50), collectAfterMillis) {
            @Override
            public Publisher<Object> createPublisher(long elements) {
                return publish(source.apply(settings.withGroup(newName())).take(elements)); // A topic has no end.
            }

            @Override
            public Publisher<Object> createFailedPublisher() {
                return publish(source.apply(settings.withGroup("too-long".repeat(1_000))));
            }
        };
    }

    private Publisher<Object> publish(Source<?, Control> source) {
        return source.map(element -> (Object) element)
                .watchTermination((control, ended) -> {
                    running.add(control);
                    return ended.thenCompose(done -> control.shutdown());
                })
                .runWith(Sink.asPublisher(AsPublisher.WITHOUT_FANOUT), SYSTEM);
    }
}
