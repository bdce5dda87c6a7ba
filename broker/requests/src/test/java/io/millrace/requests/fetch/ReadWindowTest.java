package io.millrace.requests.fetch;

import static org.assertj.core.api.Assertions.assertThat;

import java.io.IOException;
import java.util.ArrayList;
import java.util.List;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.CompletionStage;
import java.util.stream.IntStream;
import java.util.stream.Stream;
import org.junit.jupiter.api.Test;

class ReadWindowTest {
    private final List<Integer> limits = new ArrayList<>();
    private final List<CompletableFuture<Integer>> reads = new ArrayList<>();

    private void submit(ReadWindow window, int maxBytes) {
        var _ = window.submit(
                maxBytes,
                granted -> {
                    limits.add(granted);
                    reads.add(new CompletableFuture<>());
                    return reads.get(reads.size() - 1);
                },
                Integer::intValue);
    }

    @Test
    void unusedBytesGoToLaterReads() {
        ReadWindow window = new ReadWindow(100);
        IntStream.range(0, 4).forEach(i -> submit(window, 60));
        assertThat(limits).containsExactly(60);

        reads.get(0).complete(10);
        reads.get(1).complete(60);
        reads.get(2).complete(500);

        assertThat(limits).containsExactly(60, 60, 30, 0);
    }

    @Test
    void readsInFlightAreLimitedAndFailuresFreeTheirPlace() {
        ReadWindow window = new ReadWindow(1_000);
        IntStream.range(0, ReadWindow.IN_FLIGHT_MAX).forEach(i -> submit(window, 1));
        List<CompletionStage<Object>> failing = Stream.generate(
                        () -> window.submit(() -> CompletableFuture.failedFuture(new IOException())))
                .limit(20_000) // enough to overflow the stack if the window recursed
                .map(stage -> stage.exceptionally(thrown -> "failed"))
                .toList();
        submit(window, 1);
        assertThat(reads).hasSize(ReadWindow.IN_FLIGHT_MAX);

        reads.get(0).complete(1);

        assertThat(reads).hasSize(ReadWindow.IN_FLIGHT_MAX + 1);
        assertThat(failing).allMatch(stage -> stage.toCompletableFuture().isDone());
    }
}
