package io.millrace.client.admin;

/**
 * A summary of a consumer group, as returned by {@link Admin#listGroups}. Immutable.
 *
 * @param groupId the id of the group
 * @param state EMPTY, REBALANCING or STABLE
 * @param members the number of members
 * @param protocol {@code native}, {@code consumer} for Kafka's KIP-848, or {@code classic/} followed by the protocol
 *     type of Kafka's classic protocol; empty if the group has no members
 */
public record GroupListing(String groupId, String state, int members, String protocol) {}
