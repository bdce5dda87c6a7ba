package io.millrace.partition.replica;

import io.millrace.partition.replica.api.FutureTimestamps;
import io.millrace.raft.log.storage.Storage;
import java.io.IOException;
import java.util.List;

/** The empty file {@code future-timestamps-OFFSET-MILLIS} beside a log, whose name holds the value. Methods block. */
final class FutureTimestampsFile {
    private static final String PREFIX = "future-timestamps-";

    private FutureTimestampsFile() {}

    static FutureTimestamps read(Storage storage) throws IOException {
        return names(storage).stream()
                .findFirst()
                .map(name -> name.substring(PREFIX.length()).split("-", 2))
                .map(parts -> new FutureTimestamps(Long.parseLong(parts[0]), Long.parseLong(parts[1])))
                .orElse(FutureTimestamps.NONE);
    }

    /** A crash may leave no file, which only delays retention. */
    static void write(Storage storage, FutureTimestamps value) throws IOException {
        for (String name : names(storage)) {
            storage.delete(name);
        }
        if (!value.equals(FutureTimestamps.NONE)) {
            storage.create(PREFIX + value.endOffset() + "-" + value.foundMillis())
                    .close();
        }
        storage.syncDirectory();
    }

    private static List<String> names(Storage storage) throws IOException {
        return storage.list().stream()
                .filter(name -> name.matches(PREFIX + "\\d{1,18}-\\d{1,18}"))
                .toList();
    }
}
