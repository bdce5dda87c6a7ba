package io.millrace.copy.replay;

import io.millrace.client.MillraceClient;
import io.millrace.client.common.ErrorCode;
import io.millrace.client.common.MillraceException;
import io.millrace.client.scheduler.ScheduledMessage.State;
import io.millrace.protocol.v1.ScheduledMessage;
import java.util.HashSet;
import java.util.Set;

/** The scheduled messages that a cluster knows: the unfinished ones, and those that have finished recently. */
final class ScheduledIds {
    private final MillraceClient cluster;

    /**
     * The unfinished messages of the topic that was asked for last. They are listed once, because a lookup of each
     * would need a round trip between regions.
     */
    private final Set<String> unfinished = new HashSet<>();

    private String topic = "";
    private boolean topicExists;

    ScheduledIds(MillraceClient cluster) {
        this.cluster = cluster;
    }

    boolean contains(ScheduledMessage message) {
        try {
            if (!message.getTopic().equals(topic)) {
                topic = message.getTopic();
                topicExists = false;
                unfinished.clear();
                cluster.scheduler().list(topic, Integer.MAX_VALUE).forEach(listed -> unfinished.add(listed.id()));
                topicExists = true;
            }
            return unfinished.contains(message.getId())
                    || (topicExists
                            && cluster.scheduler()
                                            .describe(message.getId(), false)
                                            .state()
                                    != State.LOST);
        } catch (MillraceException e) {
            if (e.errorCode() != ErrorCode.UNKNOWN_SCHEDULED_MESSAGE && e.errorCode() != ErrorCode.UNKNOWN_TOPIC) {
                throw e;
            }
            return false;
        }
    }
}
