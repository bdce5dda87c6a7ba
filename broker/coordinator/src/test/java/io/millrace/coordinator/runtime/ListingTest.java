package io.millrace.coordinator.runtime;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import io.millrace.common.memory.MemoryPool;
import java.util.ArrayList;
import java.util.List;
import java.util.concurrent.CompletableFuture;
import org.junit.jupiter.api.Test;

class ListingTest {
    private final MemoryPool pool = new MemoryPool("pool", 1_000);
    private final CompletableFuture<String> end = new CompletableFuture<>();

    @Test
    void listThatDoesNotFitIsRefusedAndReleased() {
        Listing listing = start();
        listing.add("a");
        listing.add("b");

        assertThatThrownBy(() -> listing.add("c")).hasMessageContainingAll("coordinator_list_bytes", "more heap");
        end.complete("");
        assertThatThrownBy(() -> listing.add("a late page")).hasMessageContaining("coordinator_list_bytes");
        assertThat(pool.used()).isZero();
    }

    @Test
    void onlyOneListAtATimeMayExceedTheShare() {
        Listing first = start();
        List.of("a", "b", "c", "d").forEach(first::addEvenIfTooLong);

        assertThatThrownBy(() -> start().addEvenIfTooLong("a")).hasMessageContaining("coordinator_list_bytes");
        first.addEvenIfTooLong("e");
        end.complete("");
        assertThat(pool.used()).isZero();
    }

    private Listing start() {
        List<Listing> started = new ArrayList<>();
        var _ = Listing.collect(pool, listing -> {
            started.add(listing);
            return end;
        });
        return started.get(0);
    }
}
