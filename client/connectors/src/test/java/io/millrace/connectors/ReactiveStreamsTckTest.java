package io.millrace.connectors;

import static org.assertj.core.api.Assertions.assertThat;

import akka.stream.javadsl.AsPublisher;
import akka.stream.javadsl.Sink;
import akka.stream.javadsl.Source;
import io.millrace.client.queue.QueueSettings;
import java.lang.reflect.InvocationTargetException;
import java.lang.reflect.Method;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.Queue;
import java.util.concurrent.Callable;
import java.util.concurrent.ConcurrentLinkedQueue;
import java.util.concurrent.ExecutionException;
import java.util.concurrent.ExecutorService;
import java.util.concurrent.Executors;
import java.util.concurrent.Future;
import java.util.function.Function;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.DynamicTest;
import org.junit.jupiter.api.TestFactory;
import org.junit.jupiter.api.function.Executable;
import org.reactivestreams.Publisher;
import org.reactivestreams.tck.PublisherVerification;
import org.reactivestreams.tck.TestEnvironment;

/** Runs the TCK's required and stochastic publisher tests on each source. They mostly wait, so they run in parallel. */
class ReactiveStreamsTckTest extends StreamTestBase {
    private static final long FIRST_WAIT_MILLIS = 100;
    private static final long LAST_WAIT_MILLIS = 10_000;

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
                    Callable<Void> check = () -> verify(rule, source, FIRST_WAIT_MILLIS);
                    if (rule.getName().contains("spec313")) {
                        // Runs last and alone, because its garbage collections would stall the other rules.
                        tests.add(DynamicTest.dynamicTest(title, named(title, check)));
                    } else {
                        Future<Void> result = threads.submit(check);
                        tests.add(0, DynamicTest.dynamicTest(title, named(title, result::get)));
                    }
                });
            }
        }
        assertThat(tests).hasSizeGreaterThan(80);
        return tests;
    }

    /** Puts the rule and the root cause into a failure's message. Surefire shows only the index of a dynamic test. */
    private static Executable named(String title, Callable<Void> check) {
        return () -> {
            try {
                check.call();
            } catch (ExecutionException | InvocationTargetException e) {
                throw new AssertionError(title + ": " + rootCause(e), e);
            }
        };
    }

    private static Throwable rootCause(Throwable thrown) {
        return thrown.getCause() == null ? thrown : rootCause(thrown.getCause());
    }

    /**
     * Runs one rule. Two rules wait for a fixed time and then check once: 3.13 for the references to be dropped, and 3.9
     * for an error, because {@code expectError} of TCK 1.0.4 gives up after its first poll. The specification sets no
     * deadline, so these two are repeated with a longer wait. A source that breaks them fails every attempt.
     */
    private Void verify(
            Method rule, Function<SourceSettings<String, String>, Source<?, Control>> source, long waitMillis)
            throws ReflectiveOperationException {
        try {
            rule.invoke(verification(source, waitMillis));
            return null;
        } catch (InvocationTargetException e) {
            if (!rule.getName().matches(".*spec3(09|13).*") || waitMillis > LAST_WAIT_MILLIS) {
                throw e;
            }
            return verify(rule, source, 2 * waitMillis);
        }
    }

    @AfterEach
    void stop() {
        threads.shutdownNow();
        running.stream().map(Control::shutdown).toList().forEach(StreamTestBase::join);
    }

    private PublisherVerification<Object> verification(
            Function<SourceSettings<String, String>, Source<?, Control>> source, long waitMillis) {
        return new PublisherVerification<>(new TestEnvironment(30_000, 100, waitMillis), waitMillis) {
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
