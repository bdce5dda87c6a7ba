package io.millrace.partition.metrics;

import static org.assertj.core.api.Assertions.assertThat;

import java.util.ArrayList;
import java.util.List;
import org.junit.jupiter.api.Test;

class PublishedOffsetsTest {
    private static final PublishedOffsets.Offsets SEEN = new PublishedOffsets.Offsets(1, 2, 0, 5, 3);
    private static final PublishedOffsets.Offsets NEXT = new PublishedOffsets.Offsets(1, 3, 0, 6, 6);
    private final PublishedOffsets offsets = new PublishedOffsets();
    private final List<String> notified = new ArrayList<>();

    @Test
    void changeRunsTheRemainingWatchersOnce() {
        offsets.publish(SEEN);
        Runnable removed = () -> notified.add("removed");
        assertThat(offsets.watch(SEEN, () -> notified.add("kept"))).isTrue();
        assertThat(offsets.watch(SEEN, removed)).isTrue();
        offsets.unwatch(removed);
        offsets.publish(SEEN);
        assertThat(notified).isEmpty();

        offsets.publish(null);
        offsets.publish(NEXT);

        assertThat(notified).containsExactly("kept");
    }

    @Test
    void changeBeforeTheWatchIsNotMissed() {
        assertThat(offsets.watch(SEEN, () -> {})).isFalse();
        offsets.publish(NEXT);
        assertThat(offsets.watch(SEEN, () -> {})).isFalse();
    }
}
