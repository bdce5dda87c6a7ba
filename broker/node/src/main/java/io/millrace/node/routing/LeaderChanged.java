package io.millrace.node.routing;

import io.millrace.protocol.PartitionKey;

/**
 * A notification that the {@link LeaderView} has changed for a partition, or the route to its leader.
 *
 * @param messagesLost whether requests at the leader may get no response, even if it is still the leader
 */
public record LeaderChanged(PartitionKey partition, boolean messagesLost) {}
