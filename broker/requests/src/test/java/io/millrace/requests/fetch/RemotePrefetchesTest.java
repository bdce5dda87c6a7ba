package io.millrace.requests.fetch;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import io.millrace.errors.ApiException;
import io.millrace.errors.PartitionError;
import io.millrace.protocol.PartitionKey;
import java.util.ArrayList;
import java.util.List;
import java.util.concurrent.CompletableFuture;
import java.util.stream.IntStream;
import org.junit.jupiter.api.Test;

class RemotePrefetchesTest {
    private final List<Runnable> backoffs = new ArrayList<>();
    private final List<CompletableFuture<Boolean>> downloads = new ArrayList<>();
    private final RemotePrefetches prefetches = new RemotePrefetches(backoffs::add);

    private boolean poll(int partition) {
        return prefetches.poll(new RemotePrefetches.Position(new PartitionKey(1, partition), 0), () -> {
            downloads.add(new CompletableFuture<>());
            return downloads.get(downloads.size() - 1);
        });
    }

    private List<Integer> readyOfTen() {
        return IntStream.range(0, 10).filter(this::poll).boxed().toList();
    }

    @Test
    void downloadKeepsItsSlotUntilItHasFinishedAndTheClientHasMovedOn() {
        assertThat(readyOfTen()).isEmpty();
        prefetches.removeIf(position -> true);
        downloads.get(1).complete(true);
        assertThat(readyOfTen()).containsExactly(1);
        assertThat(downloads).hasSize(RemotePrefetches.ACTIVE_MAX);

        prefetches.removeIf(position -> true);
        assertThat(readyOfTen()).isEmpty();
        assertThat(downloads).hasSize(RemotePrefetches.ACTIVE_MAX + 1);
    }

    @Test
    void failureFreesItsSlotAndOnlyDamageIsReportedAfterTheBackoff() {
        assertThat(readyOfTen()).isEmpty();
        downloads
                .get(0)
                .completeExceptionally(new PartitionError.RemoteStorageUnavailable("t", 0, "", 0).asException());
        downloads.get(1).completeExceptionally(new PartitionError.RemoteObjectDamaged("t", 1, "").asException());
        assertThat(readyOfTen()).isEmpty();
        downloads.forEach(download -> download.complete(true));
        assertThat(readyOfTen()).containsExactly(2, 3, 4, 5);

        prefetches.removeIf(position -> position.partition().partition() > 1);
        downloads.clear();
        backoffs.forEach(Runnable::run);
        assertThat(poll(0)).isFalse();
        assertThatThrownBy(() -> poll(1)).isInstanceOf(ApiException.class);
        assertThat(poll(1)).isFalse();
        assertThat(downloads).hasSize(2);
    }
}
