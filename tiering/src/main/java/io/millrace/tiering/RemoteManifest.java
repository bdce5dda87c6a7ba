package io.millrace.tiering;

import java.util.List;
import java.util.SortedMap;

/**
 * The immutable description of a partition's remote log. Older references are grouped into a tree of pages, so its size
 * is logarithmic in the number of objects. The first reference is a data object, or a damaged page.
 *
 * @param startOffset the first readable offset, which may be inside the first object
 * @param endOffset exclusive
 */
public record RemoteManifest(Topic topic, long startOffset, long endOffset, List<ObjectRef> objects) {
    /** What a restore needs to create the topic. The settings are the topic's overrides. */
    public record Topic(String name, int partitions, SortedMap<String, String> settings) {}

    /** A restore writes one entry for each 2^31 offsets, so an offset from a store needs a bound. */
    private static final long OFFSET_MAX = 1L << 48;

    public RemoteManifest {
        objects = List.copyOf(objects);
        ObjectRef.checkCover(objects, startOffset, endOffset);
        if (startOffset < 0 || endOffset > OFFSET_MAX) {
            throw new IllegalArgumentException("the offsets must be from 0 to " + OFFSET_MAX);
        }
    }

    /** Returns the size of all data objects. */
    public long sizeBytes() {
        return ObjectRef.sizeOf(objects);
    }
}
