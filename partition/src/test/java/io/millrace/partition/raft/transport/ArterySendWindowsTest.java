package io.millrace.partition.raft.transport;

import static org.assertj.core.api.Assertions.assertThat;

import java.util.ArrayList;
import java.util.List;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.atomic.AtomicLong;
import org.junit.jupiter.api.Test;

class ArterySendWindowsTest {
    private static final String PEER = "millrace@host:2551";

    private final AtomicLong nanos = new AtomicLong();
    private final List<CompletableFuture<Boolean>> markers = new ArrayList<>();
    private final ArterySendWindows windows = new ArterySendWindows(800, peer -> newMarker(), nanos::get);

    private CompletableFuture<Boolean> newMarker() {
        CompletableFuture<Boolean> marker = new CompletableFuture<>();
        markers.add(marker);
        return marker;
    }

    /** Returns the bytes that were sent. */
    private long sendUntilFull(String peer) {
        AtomicLong sent = new AtomicLong();
        for (int i = 0; i < 1_000; i++) {
            windows.trySend(peer, 50, () -> sent.addAndGet(50));
        }
        return sent.get();
    }

    @Test
    void eachPeerHasItsOwnWindow() {
        assertThat(sendUntilFull(PEER)).isEqualTo(800);
        assertThat(sendUntilFull("millrace@other:2551")).isEqualTo(800);
    }

    @Test
    void markerReleasesOnlyWhatWasSentBeforeIt() {
        sendUntilFull(PEER);
        markers.get(2).complete(true);
        markers.get(0).complete(true);
        assertThat(sendUntilFull(PEER)).isEqualTo(300);
    }

    @Test
    void lostMarkersAreRepeatedButReleaseNothing() {
        sendUntilFull(PEER);
        markers.forEach(marker -> marker.completeExceptionally(new IllegalStateException("timed out")));
        markers.clear();
        nanos.addAndGet(TimeUnit.SECONDS.toNanos(1));
        assertThat(sendUntilFull(PEER)).isZero();

        assertThat(markers).hasSize(1);
        markers.get(0).complete(true);
        assertThat(sendUntilFull(PEER)).isEqualTo(800);
    }
}
