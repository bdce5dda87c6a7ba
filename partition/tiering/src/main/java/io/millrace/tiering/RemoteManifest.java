package io.millrace.tiering;

import com.fasterxml.jackson.annotation.JsonInclude;
import io.millrace.protocol.record.DiscardedRange;
import java.util.List;
import java.util.SortedMap;

/**
 * The immutable description of a partition's remote log. Older references are grouped into a tree of pages, so the size
 * of a manifest is logarithmic in the number of data objects. The first reference is a data object, unless it is a
 * damaged page that retention could not expand.
 *
 * @param startOffset the first readable offset, which may be inside the first object
 * @param endOffset exclusive
 * @param discarded the records that a switch between clusters has discarded, possibly after their upload
 */
public record RemoteManifest(
        Topic topic,
        long startOffset,
        long endOffset,
        List<ObjectRef> objects,
        @JsonInclude(JsonInclude.Include.NON_EMPTY) List<DiscardedRange> discarded) {
    /** The description from which a restore creates the topic. The settings are the topic's overrides. */
    public record Topic(String name, int partitions, SortedMap<String, String> settings) {}

    /**
     * The limit on offsets. A restore fills the local log with one empty batch for every 2^31 offsets, so a manifest
     * with an arbitrarily large offset could make it write billions of entries.
     */
    private static final long OFFSET_MAX = 1L << 48;

    public RemoteManifest {
        objects = List.copyOf(objects);
        ObjectRef.checkCover(objects, startOffset, endOffset);
        if (startOffset < 0 || endOffset > OFFSET_MAX) {
            throw new IllegalArgumentException("the offsets must be from 0 to " + OFFSET_MAX);
        }
    }

    public RemoteManifest(Topic topic, long startOffset, long endOffset, List<ObjectRef> objects) {
        this(topic, startOffset, endOffset, objects, List.of());
    }

    /** Returns the size of all data objects. */
    public long sizeBytes() {
        return ObjectRef.sizeOf(objects);
    }
}
