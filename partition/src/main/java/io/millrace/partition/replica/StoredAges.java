package io.millrace.partition.replica;

import io.millrace.partition.replica.api.FutureTimestamps;
import io.millrace.raft.log.storage.Storage;
import java.io.IOException;
import java.util.ArrayList;
import java.util.Comparator;
import java.util.List;
import java.util.Optional;
import java.util.function.BiFunction;

/**
 * The times that a replica's checks have recorded, which must survive a stop because they cannot be derived from the
 * log. Each is the name of an empty file beside the log: {@code future-timestamps-OFFSET-MILLIS} and
 * {@code segment-age-INDEX-MILLIS}. The loss of a file never makes records expire early.
 */
record StoredAges(FutureTimestamps futureTimestamps, SegmentAge activeSegment) {
    static final StoredAges NONE = new StoredAges(FutureTimestamps.NONE, SegmentAge.NONE);

    private static final String FUTURE_PREFIX = "future-timestamps-";
    private static final String SEGMENT_PREFIX = "segment-age-";

    /** Blocks. */
    static StoredAges read(Storage storage) throws IOException {
        List<String> names = storage.list();
        return new StoredAges(
                latest(names, FUTURE_PREFIX, FutureTimestamps::new).orElse(FutureTimestamps.NONE),
                latest(names, SEGMENT_PREFIX, SegmentAge::new).orElse(SegmentAge.NONE));
    }

    /** A crash during {@link #write} can leave both the old and the new file. */
    private static <T> Optional<T> latest(List<String> names, String prefix, BiFunction<Long, Long, T> create) {
        return names.stream()
                .filter(name -> matches(name, prefix))
                .map(name -> name.substring(prefix.length()).split("-", 2))
                .max(Comparator.comparingLong(parts -> Long.parseLong(parts[1])))
                .map(parts -> create.apply(Long.parseLong(parts[0]), Long.parseLong(parts[1])));
    }

    /** Blocks. There is no fsync, because thousands of replicas can write after the same check. */
    void write(Storage storage) throws IOException {
        List<String> existing = storage.list();
        List<String> wanted = fileNames();
        for (String name : wanted) {
            if (!existing.contains(name)) {
                storage.create(name).close();
            }
        }
        for (String name : existing) {
            if (!wanted.contains(name) && (matches(name, FUTURE_PREFIX) || matches(name, SEGMENT_PREFIX))) {
                storage.delete(name);
            }
        }
    }

    private List<String> fileNames() {
        List<String> names = new ArrayList<>();
        if (!futureTimestamps.equals(FutureTimestamps.NONE)) {
            names.add(FUTURE_PREFIX + futureTimestamps.endOffset() + "-" + futureTimestamps.foundMillis());
        }
        if (!activeSegment.equals(SegmentAge.NONE)) {
            names.add(SEGMENT_PREFIX + activeSegment.firstIndex() + "-" + activeSegment.sinceMillis());
        }
        return names;
    }

    private static boolean matches(String name, String prefix) {
        return name.startsWith(prefix) && name.matches(prefix + "\\d{1,18}-\\d{1,18}");
    }
}
