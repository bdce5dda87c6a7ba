package io.millrace.client.internal.consumer;

import io.millrace.client.common.ErrorCode;
import io.millrace.client.internal.network.Futures;
import io.millrace.client.internal.network.MetadataCache;
import io.millrace.client.internal.util.Timers;
import io.millrace.protocol.v1.HeartbeatResponse;
import java.util.Collection;
import java.util.HashMap;
import java.util.HashSet;
import java.util.Map;
import java.util.Set;
import java.util.concurrent.TimeUnit;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * Warns about subscribed topics that do not exist. The coordinator accepts such a subscription, because the topic may
 * be created later, so a misspelt name would otherwise look like an empty topic. Thread-safe.
 */
public final class MissingTopics {
    private static final Logger LOG = LoggerFactory.getLogger(MissingTopics.class);
    private static final long RECHECK_NANOS = TimeUnit.MINUTES.toNanos(5);

    private final String group;
    private final MetadataCache metadata;
    private final Timers timers;
    private final Map<String, Long> checkedNanos = new HashMap<>();

    public MissingTopics(String group, MetadataCache metadata, Timers timers) {
        this.group = group;
        this.metadata = metadata;
        this.timers = timers;
    }

    /** Looks up the subscribed topics of which this member has no partition, unless it has done so recently. */
    void check(Collection<String> subscribed, HeartbeatResponse response) {
        Set<String> unassigned = new HashSet<>(subscribed);
        response.getAssignmentList().forEach(assigned -> unassigned.remove(assigned.getTopic()));
        check(unassigned);
    }

    /** Looks up the topics, unless it has done so recently. */
    public synchronized void check(Set<String> topics) {
        long nowNanos = timers.nanoTime();
        checkedNanos.keySet().retainAll(topics);
        checkedNanos.values().removeIf(checked -> nowNanos - checked > RECHECK_NANOS);
        for (String topic : topics) {
            if (checkedNanos.putIfAbsent(topic, nowNanos) == null) {
                Futures.onComplete(metadata.fresh(topic), found -> {}, error -> {
                    if (error.errorCode() == ErrorCode.UNKNOWN_TOPIC) {
                        LOG.warn(
                                "Group {} subscribes to topic '{}', which does not exist. Waiting until it is created",
                                group,
                                topic);
                    }
                });
            }
        }
    }
}
