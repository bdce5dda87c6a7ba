package io.millrace.client.consumer;

/**
 * The group membership under which a consumer has read its records. The coordinator uses it to reject a transaction's
 * offsets if the partitions have been reassigned since (KIP-447). Immutable.
 *
 * @param groupId the id of the group
 * @param memberId the member id, or empty for a consumer that assigns its partitions manually
 * @param memberEpoch a member epoch in which the member owned its partitions, or 0 without a member id
 */
public record GroupMetadata(String groupId, String memberId, long memberEpoch) {}
