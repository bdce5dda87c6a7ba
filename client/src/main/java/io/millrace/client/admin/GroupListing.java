package io.millrace.client.admin;

/**
 * A summary of a consumer group, as returned by {@link Admin#listGroups}. Immutable.
 *
 * @param groupId the id of the group
 * @param state EMPTY, REBALANCING or STABLE
 * @param members the number of members
 */
public record GroupListing(String groupId, String state, int members) {}
