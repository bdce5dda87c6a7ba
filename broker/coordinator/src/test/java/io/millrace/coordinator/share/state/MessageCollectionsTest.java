package io.millrace.coordinator.share.state;

import static org.assertj.core.api.Assertions.assertThat;

import io.millrace.coordinator.format.StoredShareMessage;
import java.util.ArrayList;
import java.util.Comparator;
import java.util.List;
import java.util.Random;
import java.util.TreeMap;
import java.util.stream.Stream;
import org.junit.jupiter.api.Test;

class MessageCollectionsTest {
    private final Random random = new Random(1);

    private static MessageRange message() {
        return new MessageRange(StoredShareMessage.getDefaultInstance());
    }

    @Test
    void mapBehavesLikeATreeMap() {
        MessageMap map = new MessageMap();
        TreeMap<Long, MessageRange> model = new TreeMap<>();
        for (int step = 0; step < 2_000; step++) {
            long key = random.nextInt(80) - 20L;
            assertThat(map.get(key)).isSameAs(model.get(key));
            if (random.nextInt(8) == 0) {
                MessageRange message = message();
                map.put(key, message);
                model.put(key, message);
            } else {
                map.delete(key);
                model.remove(key);
            }
            assertThat(map.stream().toList()).isEqualTo(List.copyOf(model.values()));
            if (!model.isEmpty()) {
                assertThat(map.first()).isSameAs(model.firstEntry().getValue());
                assertThat(map.last()).isSameAs(model.lastEntry().getValue());
            }
        }
    }

    @Test
    void timersAreDueByTimeAndThenInTheOrderOfScheduling() {
        MessageTimers timers = new MessageTimers();
        List<MessageRange> model =
                new ArrayList<>(Stream.generate(() -> message()).limit(20).toList());
        for (int step = 0; step < 2_000; step++) {
            MessageRange message = model.remove(random.nextInt(model.size()));
            timers.schedule(message, random.nextInt(4) == 0 ? Long.MAX_VALUE : random.nextInt(5));
            model.add(message);
            model.sort(Comparator.comparingLong(it -> it.dueMillis));

            assertThat(timers.nextDueMillis()).isEqualTo(model.get(0).dueMillis);
            assertThat(timers.due(2, 9))
                    .isEqualTo(model.stream()
                            .filter(it -> it.dueMillis <= 2)
                            .limit(9)
                            .toList());
        }
    }
}
