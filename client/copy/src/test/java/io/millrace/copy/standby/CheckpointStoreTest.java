package io.millrace.copy.standby;

import static org.assertj.core.api.Assertions.assertThat;

import io.millrace.protocol.v1.Checkpoint;
import io.millrace.protocol.v1.StateItem;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import org.junit.jupiter.api.Test;

class CheckpointStoreTest {
    @Test
    void crashAtAnyWriteLeavesTheOldOrTheNewCheckpoint() {
        Map<String, String> store = new HashMap<>(CheckpointStore.none(1));
        Optional<Checkpoint> old = Optional.empty();
        for (int size : List.of(50_000, 10, 20, 90_000, 30_000)) {
            Checkpoint next = Checkpoint.newBuilder()
                    .addTopics(Checkpoint.Topic.newBuilder().setName("t".repeat(size)))
                    .build();
            for (var write : CheckpointStore.write(1, next, store).entrySet()) {
                assertThat(CheckpointStore.read(1, store)).isEqualTo(old);
                store.compute(write.getKey(), (key, before) -> write.getValue().isEmpty() ? null : write.getValue());
            }
            old = CheckpointStore.read(1, store);
            assertThat(old).contains(next);
            assertThat(CheckpointStore.write(1, next, store))
                    .as("an idle standby writes nothing")
                    .isEmpty();
        }
        assertThat(CheckpointStore.read(2, store)).as("in the next epoch").isEmpty();
    }

    @Test
    void credentialsAreNotStored() {
        var checkpoint = Checkpoint.newBuilder()
                .setAtomic(true)
                .addItems(StateItem.newBuilder().setKind(StateItem.Kind.SECURITY));
        assertThat(CheckpointStore.read(0, CheckpointStore.write(0, checkpoint.build(), Map.of())))
                .contains(checkpoint.clearItems().build());
    }
}
