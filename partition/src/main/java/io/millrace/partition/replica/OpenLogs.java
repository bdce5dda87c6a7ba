package io.millrace.partition.replica;

import io.millrace.partition.log.SegmentedLog;
import java.util.HashMap;
import java.util.Map;
import java.util.Optional;
import java.util.concurrent.ConcurrentSkipListMap;
import java.util.function.Consumer;

/** The open logs of a broker, ordered by replica name. Thread-safe. */
public final class OpenLogs {
    private final ConcurrentSkipListMap<String, OpenLog> logs = new ConcurrentSkipListMap<>();
    private final ReadAhead entriesAhead = new ReadAhead(ReadAhead.PLACES);
    private final CheckedSlices slices = new CheckedSlices(CheckedSlices.PLACES);

    /** @param onCorruption receives a description of corruption found in the log; called from any thread */
    record OpenLog(String replica, String topic, SegmentedLog log, Consumer<String> damaged) {}

    /** Returns the read-ahead cache shared by all logs. */
    ReadAhead entriesAhead() {
        return entriesAhead;
    }

    /** Returns the counterpart of {@link #entriesAhead()} for zero-copy reads. */
    CheckedSlices slices() {
        return slices;
    }

    void opened(ReplicaId replica, SegmentedLog log, Consumer<String> damaged) {
        logs.put(replica.entityId(), new OpenLog(replica.entityId(), replica.topic(), log, damaged));
    }

    void closed(ReplicaId replica) {
        logs.remove(replica.entityId());
    }

    /** Returns the first log whose replica name sorts after the given one, if any. */
    Optional<OpenLog> after(String replica) {
        return Optional.ofNullable(logs.higherEntry(replica)).map(Map.Entry::getValue);
    }

    public int count() {
        return logs.size();
    }

    /** Returns the size of each topic's logs, excluding indexes and preallocated space. */
    public Map<String, Long> sizeBytesByTopic() {
        Map<String, Long> sizes = new HashMap<>();
        logs.values().forEach(open -> sizes.merge(open.topic(), open.log().sizeBytes(), Long::sum));
        return sizes;
    }
}
