package io.millrace.copy.standby;

import com.google.common.base.Splitter;
import io.millrace.copy.checkpoint.CheckpointClient;
import io.millrace.copy.log.CopierStore;
import io.millrace.protocol.Bytes;
import io.millrace.protocol.v1.Checkpoint;
import io.millrace.protocol.v1.StateItem;
import java.util.Base64;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.stream.Collectors;
import java.util.stream.IntStream;

/**
 * The newest complete checkpoint of a standby, as entries of its {@link CopierStore}. Pure.
 *
 * <p>A checkpoint can be too large for one write. There are therefore two slots of chunks. A writer fills the unused
 * slot and then changes the pointer, so a crash leaves the old or the new checkpoint. Unchanged chunks are not written.
 */
final class CheckpointStore {
    private static final String KEY = "checkpoint";
    private static final int CHUNK_CHARS = 16 << 10;

    /** @param chunks 0 while the standby waits for its first checkpoint of the epoch */
    record Pointer(long epoch, int slot, int chunks) {}

    private CheckpointStore() {}

    static Optional<Checkpoint> read(long epoch, Map<String, String> store) {
        return pointerOf(store)
                .filter(it -> it.epoch() == epoch && it.chunks() > 0)
                .map(it -> CheckpointClient.parse(
                        Checkpoint.parser(), Bytes.wrap(Base64.getDecoder().decode(textOf(it, store)))));
    }

    /** Returns whether the standby should have a checkpoint. It has none after a copier of release 2.1.0. */
    static boolean isExpected(Map<String, String> store) {
        return store.containsKey(KEY);
    }

    /** Returns the entry that says that there is no complete checkpoint yet. */
    static Map<String, String> none(long epoch) {
        return Map.of(KEY, CopierStore.encode(new Pointer(epoch, 0, 0)));
    }

    /** Returns the entries to write, in order. They have only what a failover needs, and no credentials. */
    static Map<String, String> write(long epoch, Checkpoint checkpoint, Map<String, String> store) {
        Checkpoint.Builder stored = Checkpoint.newBuilder().setAtomic(checkpoint.getAtomic());
        checkpoint.getTopicsList().forEach(it -> stored.addTopicsBuilder()
                .setName(it.getName())
                .setId(it.getId())
                .addAllPartitions(it.getPartitionsList()));
        checkpoint.getItemsList().stream()
                .filter(it -> it.getKind() != StateItem.Kind.SECURITY)
                .forEach(it -> stored.addItems(it.toBuilder().clearVersion()));
        String text = Base64.getEncoder().encodeToString(stored.build().toByteArray());
        Pointer current = pointerOf(store).orElse(new Pointer(epoch, 0, 0));
        if (current.epoch() == epoch
                && current.chunks() > 0
                && textOf(current, store).equals(text)) {
            return Map.of();
        }
        int slot = 1 - current.slot();
        List<String> chunks = Splitter.fixedLength(CHUNK_CHARS).splitToList(text);
        Map<String, String> changes = new LinkedHashMap<>();
        for (int i = 0; i < chunks.size() || store.containsKey(keyOf(slot, i)); i++) {
            changes.put(keyOf(slot, i), i < chunks.size() ? chunks.get(i) : "");
        }
        changes.put(KEY, CopierStore.encode(new Pointer(epoch, slot, chunks.size())));
        return changes;
    }

    private static Optional<Pointer> pointerOf(Map<String, String> store) {
        return CopierStore.decode(store.getOrDefault(KEY, ""), Pointer.class);
    }

    private static String textOf(Pointer pointer, Map<String, String> store) {
        return IntStream.range(0, pointer.chunks())
                .mapToObj(i -> store.getOrDefault(keyOf(pointer.slot(), i), ""))
                .collect(Collectors.joining());
    }

    private static String keyOf(int slot, int chunk) {
        return KEY + " " + slot + " " + chunk;
    }
}
