package io.millrace.requests.share;

import java.util.List;

/**
 * A consumer in a share group, in any protocol.
 *
 * @param memberId the owner of the consumer's leases
 * @param clientId a name for descriptions of the group; may be empty
 * @param sessionId the Kafka share session whose end releases the new leases, or 0
 * @param acceptsKeyRuns see {@code QueueSubscription.accepts_key_runs}
 */
public record ShareSubscriber(
        String group, String memberId, String clientId, List<String> topics, long sessionId, boolean acceptsKeyRuns) {
    public ShareSubscriber(String group, String memberId, String clientId, List<String> topics, long sessionId) {
        this(group, memberId, clientId, topics, sessionId, false);
    }

    public ShareSubscriber(String group, String memberId, String clientId, List<String> topics) {
        this(group, memberId, clientId, topics, 0);
    }

    public ShareSubscriber {
        topics = List.copyOf(topics);
    }
}
