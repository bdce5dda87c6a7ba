package io.millrace.coordinator.transfer;

import static org.assertj.core.api.Assertions.assertThat;

import java.util.concurrent.CompletableFuture;
import java.util.concurrent.CompletionStage;
import org.junit.jupiter.api.Test;

class TransferPoolTest {
    @Test
    void batchThatIsLargerThanThePoolDoesNotFillIt() {
        TransferPool pool = new TransferPool("test", 1_000);
        CompletableFuture<Integer> write = new CompletableFuture<>();
        CompletionStage<Integer> first = pool.submit(5_000, () -> write);
        assertThat(pool.usage().used()).isEqualTo(500);

        assertThat(pool.trySubmit(1, () -> write)).isEmpty();
        assertThat(pool.submit(() -> CompletableFuture.completedFuture(2))
                        .toCompletableFuture()
                        .join())
                .isEqualTo(2);

        write.complete(1);
        assertThat(first.toCompletableFuture().join()).isOne();
        assertThat(pool.usage().used()).isZero();
    }
}
