package io.millrace.requests.backlog;

import io.millrace.protocol.v1.ShareGroupDescription;

/**
 * The backlog of a share group in some of its topics.
 *
 * @param description has only the topics, partitions, counts and the oldest age
 * @param endOffsets the sum of the partitions' end offsets, which grows by one with each message that arrives
 * @param isAgeUnknown whether the oldest message of a partition was needed, but could not be read
 */
public record Backlog(ShareGroupDescription description, long endOffsets, boolean isAgeUnknown) {}
