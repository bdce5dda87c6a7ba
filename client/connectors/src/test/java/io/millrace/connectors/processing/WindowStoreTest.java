package io.millrace.connectors.processing;

import static org.assertj.core.api.Assertions.assertThat;

import io.millrace.protocol.Bytes;
import java.time.Duration;
import java.util.HashMap;
import java.util.Map;
import java.util.Random;
import net.jqwik.api.ForAll;
import net.jqwik.api.Property;

class WindowStoreTest {
    private static final TumblingWindows WINDOWS = new TumblingWindows(Duration.ofMillis(10), Duration.ofMillis(7));

    @Property(tries = 100)
    void resultsEqualABatchComputationDespiteRestoresFromACompactedChangelog(@ForAll long seed) {
        Random random = new Random(seed);
        Map<WindowStore.Slot, String> expected = new HashMap<>();
        Map<WindowStore.Slot, String> results = new HashMap<>();
        Map<Bytes, WindowStore.Change> changelog = new HashMap<>();
        WindowStore store = new WindowStore("changelog", WINDOWS, 1);
        long latest = 0;
        for (int offset = 0; offset <= 200; offset++) {
            boolean isLast = offset == 200;
            long time = isLast ? 1_000 : offset + random.nextInt(25);
            var slot = new WindowStore.Slot(time / 10 * 10, Bytes.utf8("k".repeat(random.nextInt(3))));
            String value = offset + ",";
            boolean onTime = latest < slot.startMillis() + 17;
            latest = Math.max(latest, time);
            if (onTime && !isLast) {
                expected.merge(slot, value, String::concat);
            }

            assertThat(store.update(
                            slot.key(),
                            time,
                            old -> Bytes.utf8(old.map(Bytes::toUtf8).orElse("") + value)))
                    .isEqualTo(onTime);
            store.advance(0, time);
            if (isLast || random.nextInt(8) == 0) {
                store.flush(
                                offset + 1,
                                (updated, total) -> {},
                                (closed, total) -> assertThat(results.put(closed, total.toUtf8()))
                                        .isNull())
                        .forEach(change -> changelog.put(change.key(), change));
                WindowStore restored = new WindowStore("changelog", WINDOWS, 1);
                changelog.values().forEach(restored::restore);
                assertThat(restored.sizeBytes()).isEqualTo(store.sizeBytes());
                store = random.nextBoolean() ? restored : store;
            }
        }

        assertThat(results).isEqualTo(expected);
    }
}
