package io.millrace.partition.producer;

import java.util.NavigableMap;
import java.util.TreeMap;
import org.jspecify.annotations.Nullable;

/**
 * The replicated log start offset of a partition: the highest offset that a committed entry has set
 * (docs/dev/partitions.md#retention). It also tracks the committed {@link ManifestPointer}, which contains such an
 * offset.
 */
final class LogStartOffset {
    /** The offsets of uncommitted entries, by index. */
    private final NavigableMap<Long, Long> uncommitted = new TreeMap<>();

    private final NavigableMap<Long, ManifestPointer> uncommittedManifests = new TreeMap<>();

    private long committed;
    private @Nullable ManifestPointer manifest;

    @Nullable ManifestPointer manifest() {
        return manifest;
    }

    void advanceManifest(@Nullable ManifestPointer pointer) {
        manifest = ManifestPointer.later(manifest, pointer);
        advanceTo(pointer == null ? 0 : pointer.startOffset());
    }

    void onManifestAppended(long index, ManifestPointer pointer) {
        uncommittedManifests.put(index, pointer);
    }

    long committed() {
        return committed;
    }

    void advanceTo(long offset) {
        committed = Math.max(committed, offset);
    }

    void onAppended(long index, long offset) {
        uncommitted.put(index, offset);
    }

    void onTruncated(long fromIndex) {
        uncommitted.tailMap(fromIndex, true).clear();
        uncommittedManifests.tailMap(fromIndex, true).clear();
    }

    void onCommitted(long index) {
        while (!uncommittedManifests.isEmpty() && uncommittedManifests.firstKey() <= index) {
            advanceManifest(uncommittedManifests.pollFirstEntry().getValue());
        }
        while (!uncommitted.isEmpty() && uncommitted.firstKey() <= index) {
            advanceTo(uncommitted.pollFirstEntry().getValue());
        }
    }
}
