package io.millrace.tiering;

import java.util.Collection;
import java.util.List;

/**
 * A reference to the object that covers a range of offsets in a remote log.
 *
 * @param level 0 for a data object. Otherwise the object is a page, which lists references of the next lower level.
 * @param endOffset exclusive
 * @param sizeBytes the size of all data objects in the range
 * @param indexBytes the size of the index at the end of a data object, or the size of a whole page
 * @param checksum the CRC32C of that index or page
 */
public record ObjectRef(
        String key,
        int level,
        long baseOffset,
        long endOffset,
        long maxTimestampMillis,
        long sizeBytes,
        int indexBytes,
        int checksum) {
    public ObjectRef {
        if (level < 0
                || baseOffset < 0
                || endOffset <= baseOffset
                || indexBytes < 1
                || indexBytes > JsonFormat.BYTES_MAX
                || (level == 0 && sizeBytes <= indexBytes)) {
            throw new IllegalArgumentException("invalid reference to " + key);
        }
    }

    /**
     * Checks that the references cover a range of offsets in order, without gaps or overlaps. The first reference may
     * start before the range, but none may lie entirely outside it.
     *
     * @throws IllegalArgumentException if they do not
     */
    static void checkCover(List<ObjectRef> refs, long startOffset, long endOffset) {
        long next =
                refs.isEmpty() ? startOffset : Math.min(startOffset, refs.get(0).baseOffset());
        for (ObjectRef ref : refs) {
            if (ref.baseOffset != next || ref.endOffset <= startOffset) {
                throw new IllegalArgumentException(ref.key + " does not continue the log at offset " + next);
            }
            next = ref.endOffset;
        }
        if (next != endOffset) {
            throw new IllegalArgumentException("the objects end at offset " + next + " instead of " + endOffset);
        }
    }

    ObjectRef withKey(String other) {
        return new ObjectRef(other, level, baseOffset, endOffset, maxTimestampMillis, sizeBytes, indexBytes, checksum);
    }

    static long sizeOf(Collection<ObjectRef> refs) {
        return refs.stream().mapToLong(ObjectRef::sizeBytes).sum();
    }
}
