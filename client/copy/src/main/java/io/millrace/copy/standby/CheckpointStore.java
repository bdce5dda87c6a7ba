package io.millrace.copy.standby;

import io.millrace.copy.log.CopierStore;
import io.millrace.protocol.v1.Checkpoint;
import io.millrace.protocol.v1.StateItem;
import java.util.LinkedHashMap;
import java.util.Map;
import java.util.Optional;
import org.jspecify.annotations.Nullable;

/**
 * The checkpoint to which a failover returns, as entries of the standby's {@link CopierStore}. It is the newest
 * complete checkpoint, or a later {@link PartialCheckpoint}. Pure.
 *
 * <p>A checkpoint can be too large for one write, and most of it equals the previous one. It is therefore stored as a
 * {@link PieceTree}. A writer adds the new pieces, changes the pointer, and then deletes the pieces that are no longer
 * used, so a crash leaves the old or the new checkpoint.
 */
final class CheckpointStore {
    private static final String KEY = "checkpoint";

    /**
     * The entry that names the current checkpoint. It has no root while the standby waits for its first checkpoint of
     * the epoch.
     *
     * @param slot always 0, but part of the stored form
     * @param chunks 0, unless the checkpoint has a format that is no longer supported
     */
    record Pointer(long epoch, int slot, int chunks, PieceTree.@Nullable Root root) {}

    private CheckpointStore() {}

    static Optional<Checkpoint> read(long epoch, Map<String, String> store) {
        Optional<Pointer> pointer = pointerOf(store).filter(it -> it.epoch() == epoch);
        if (pointer.filter(it -> it.chunks() > 0).isPresent()) {
            throw CopierStore.tooOld("the checkpoint");
        }
        return pointer.map(Pointer::root).map(root -> CheckpointLayout.decode(PieceTree.read(root, store)));
    }

    /**
     * Returns whether a copier has ever started on this standby. If so, a missing checkpoint means that the copy is
     * incomplete.
     */
    static boolean isExpected(Map<String, String> store) {
        return store.containsKey(KEY);
    }

    /** Returns the entry that says that there is no complete checkpoint yet. */
    static Map<String, String> none(long epoch) {
        return Map.of(KEY, CopierStore.encode(new Pointer(epoch, 0, 0, null)));
    }

    /**
     * Returns the changes to the copier store that replace its checkpoint, in the order in which they must be written.
     * The stored checkpoint has only what a failover needs. In particular, it has no credentials.
     */
    static Map<String, String> write(long epoch, Checkpoint checkpoint, Map<String, String> store) {
        Checkpoint.Builder stored = Checkpoint.newBuilder().setAtomic(checkpoint.getAtomic());
        checkpoint
                .getTopicsList()
                .forEach(it -> stored.addTopicsBuilder()
                        .setName(it.getName())
                        .setId(it.getId())
                        .addAllPartitions(it.getPartitionsList()));
        checkpoint.getItemsList().stream()
                .filter(it -> it.getKind() != StateItem.Kind.SECURITY)
                .forEach(it -> stored.addItems(it.toBuilder().clearVersion()));
        PieceTree.Version version = PieceTree.write(
                CheckpointLayout.encode(stored.build()),
                pointerOf(store).map(Pointer::root).orElse(null),
                store);
        Map<String, String> changes = new LinkedHashMap<>(version.added());
        String pointer = CopierStore.encode(new Pointer(epoch, 0, 0, version.root()));
        if (!pointer.equals(store.get(KEY))) {
            changes.put(KEY, pointer);
        }
        // This also deletes the pieces that an interrupted write has left.
        store.keySet().stream()
                .filter(key ->
                        key.startsWith(PieceTree.KEY_PREFIX) && !version.keys().contains(key))
                .forEach(key -> changes.put(key, ""));
        return changes;
    }

    private static Optional<Pointer> pointerOf(Map<String, String> store) {
        return CopierStore.decode(store.getOrDefault(KEY, ""), Pointer.class);
    }
}
