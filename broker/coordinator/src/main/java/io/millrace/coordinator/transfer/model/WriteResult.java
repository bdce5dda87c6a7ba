package io.millrace.coordinator.transfer.model;

import java.util.Collections;
import java.util.SortedMap;
import java.util.TreeMap;

/**
 * The final outcome of an internal write.
 *
 * @param rejected the reasons for the messages that were left out, by index in the request
 */
public record WriteResult(Status status, SortedMap<Integer, String> rejected) {
    public static final WriteResult WRITTEN = new WriteResult(Status.WRITTEN, new TreeMap<>());
    public static final WriteResult TOPIC_DELETED = new WriteResult(Status.TOPIC_DELETED, new TreeMap<>());

    public enum Status {
        /** This attempt or an earlier one is committed. */
        WRITTEN,
        TOPIC_DELETED,
        /** The target does not accept some messages. All others are committed. */
        REJECTED
    }

    public WriteResult {
        rejected = Collections.unmodifiableSortedMap(new TreeMap<>(rejected));
    }

    /** Returns the reason for the first rejected message, or an empty string. */
    public String reason() {
        return rejected.values().stream().findFirst().orElse("");
    }
}
