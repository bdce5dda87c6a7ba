package io.millrace.broker.listener.sqs;

import static org.assertj.core.api.Assertions.assertThat;

import io.millrace.errors.RequestError;
import io.millrace.requests.request.ExceptionMapper;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.CompletionStage;
import java.util.stream.Stream;
import org.junit.jupiter.api.Test;

class SqsBatchTest {
    private static final ExceptionMapper ERRORS = new ExceptionMapper(reason -> {});

    private record Entry(String id) implements SqsBatch.Entry {}

    /** Runs a batch whose entry "down" has a temporary error. */
    private static CompletionStage<SqsBatch.Response<String>> run(String... ids) {
        return SqsBatch.run(
                Stream.of(ids).map(Entry::new).toList(),
                entry -> entry.id().equals("down")
                        ? CompletableFuture.failedFuture(new RequestError.RequestTimedOut().asException())
                        : CompletableFuture.completedFuture(entry.id()),
                ERRORS);
    }

    @Test
    void temporaryErrorFailsTheCallOnlyIfNoEntryHasSucceeded() {
        assertThat(run("down")).isCompletedExceptionally();
        assertThat(run("up", "down").toCompletableFuture().join().failed())
                .singleElement()
                .matches(failure -> failure.id().equals("down") && !failure.senderFault());
    }
}
