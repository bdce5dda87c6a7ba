package io.millrace.broker.api.share;

import java.util.List;

/**
 * A consumer in a share group, in any protocol.
 *
 * @param memberId the owner of the consumer's leases
 * @param clientId a name for descriptions of the group; may be empty
 */
public record ShareSubscriber(String group, String memberId, String clientId, List<String> topics) {
    public ShareSubscriber {
        topics = List.copyOf(topics);
    }
}
