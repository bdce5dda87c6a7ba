package io.millrace.raft.log;

import io.millrace.raft.log.segment.Segment;
import io.millrace.raft.model.LogPosition;
import java.util.List;

/**
 * An immutable view of the log for readers. The writer replaces it atomically.
 *
 * @param segments the segments in order; never empty
 * @param last the last written entry
 * @param nextOffset the offset after the last entry
 * @param truncationEpoch incremented whenever entries are removed from the end; if it changes during a read, the result may mix
 *     old and new entries
 */
record LogView(List<Segment> segments, LogPosition last, long nextOffset, long truncationEpoch) {
    LogPosition start() {
        return segments.get(0).header().previous();
    }

    long firstIndex() {
        return segments.get(0).firstIndex();
    }

    long logStartOffset() {
        return segments.get(0).header().baseOffset();
    }

    /** Returns the list position of the segment that contains, or would contain, the entry. */
    int segmentOf(long index) {
        int low = 0;
        int high = segments.size() - 1;
        while (low < high) {
            int middle = (low + high + 1) >>> 1;
            if (segments.get(middle).firstIndex() <= index) {
                low = middle;
            } else {
                high = middle - 1;
            }
        }
        return low;
    }

    /**
     * Returns the list position of the last segment that starts at or before the offset. If the log contains the
     * offset, it is in that segment.
     */
    int segmentOfOffset(long offset) {
        int low = 0;
        int high = segments.size() - 1;
        while (low < high) {
            int middle = (low + high + 1) >>> 1;
            if (segments.get(middle).header().baseOffset() <= offset) {
                low = middle;
            } else {
                high = middle - 1;
            }
        }
        return low;
    }

    /** Returns the index of the last entry of a segment. */
    long lastIndexOf(int number) {
        return number + 1 < segments.size() ? segments.get(number + 1).firstIndex() - 1 : last.index();
    }
}
