package io.millrace.requests.produce;

import static org.assertj.core.api.Assertions.assertThat;

import io.millrace.errors.RecordError;
import io.millrace.errors.RequestError;
import java.util.ArrayList;
import java.util.List;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.CompletionStage;
import org.junit.jupiter.api.Test;

class WriteSequencerTest {
    private final WriteSequencer sequencer = new WriteSequencer();
    private final List<String> sent = new ArrayList<>();
    private final CompletableFuture<String> miss = new CompletableFuture<>();
    private int held;

    @Test
    void missDelaysOnlyTheLaterWritesToItsTopic() {
        submit("a", miss);
        submit("a", CompletableFuture.failedFuture(new RecordError.EmptyBatch().asException()));
        submit("a", CompletableFuture.completedFuture("second"));
        submit("b", CompletableFuture.completedFuture("other"));
        assertThat(held).isEqualTo(3);
        miss.complete("first");
        assertThat(sent).containsExactly("other", "first", "second");
        assertThat(held).isZero();
    }

    @Test
    void outageAlsoFailsTheWaitingWrites() {
        submit("a", miss);
        CompletionStage<?> waiting = submit("a", CompletableFuture.completedFuture("waiting"));
        miss.completeExceptionally(new RequestError.CoordinatorUnavailable("down").asException());
        submit("a", CompletableFuture.completedFuture("retry"));
        assertThat(waiting).isCompletedExceptionally();
        assertThat(sent).containsExactly("retry");
        assertThat(held).isZero();
    }

    private CompletionStage<?> submit(String topic, CompletableFuture<String> validated) {
        var write = new WriteSequencer.Write<String, String>() {
            @Override
            public CompletableFuture<String> validate() {
                return validated;
            }

            @Override
            public Runnable hold() {
                held++;
                return () -> held--;
            }

            @Override
            public void checkAfterWait() {}

            @Override
            public CompletionStage<String> send(String name) {
                sent.add(name);
                return new CompletableFuture<>(); // The next write must not wait for the response.
            }
        };
        return sequencer.submit(topic, write, Runnable::run);
    }
}
