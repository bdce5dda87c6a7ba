package io.millrace.cli.training;

import java.time.Duration;
import java.util.Collections;
import java.util.concurrent.Callable;
import java.util.concurrent.ExecutionException;
import java.util.concurrent.Executors;
import java.util.concurrent.Future;
import java.util.concurrent.atomic.AtomicInteger;

/** The repetition of a request, so that the JVM sees which code is hot. A slow machine gets fewer rounds. */
final class Rounds {
    private static final Duration TIME_MAX = Duration.ofSeconds(10);

    private Rounds() {}

    /** One request, with the wait for its response. */
    interface Round {
        void run(int number) throws Exception;
    }

    /** Runs about this many rounds in total, and at least one on each thread. */
    static void run(int threadCount, int countMax, Round round) throws InterruptedException, ExecutionException {
        AtomicInteger started = new AtomicInteger();
        long deadlineNanos = System.nanoTime() + TIME_MAX.toNanos();
        Callable<Void> loop = () -> {
            do {
                round.run(started.getAndIncrement());
            } while (started.get() < countMax && System.nanoTime() - deadlineNanos < 0);
            return null;
        };
        try (var threads = Executors.newFixedThreadPool(threadCount)) {
            for (Future<Void> result : threads.invokeAll(Collections.nCopies(threadCount, loop))) {
                result.get();
            }
        }
    }
}
