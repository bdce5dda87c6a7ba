package io.millrace.coordinator.share.lease;

import io.millrace.protocol.PartitionKey;
import java.util.Set;
import java.util.function.Predicate;

/** What leasing needs from the rescans, which turn the messages in lanes into tracked messages. */
public interface RescanControl {
    /** Reports that a consumer wanted more messages from the selected partitions, so that they read their lanes. */
    void onUnfilledRequest(Predicate<PartitionKey> isSelected);

    /**
     * Returns the highest level that waits for a rescan in these topics, or 0. With strict priority, lower levels are
     * not served meanwhile.
     */
    int awaitedLevel(Set<Long> topicIds);
}
