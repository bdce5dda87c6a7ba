package io.millrace.client.admin;

import java.util.List;

/**
 * The result of {@link Admin#restoreTopic}.
 *
 * @param topic the new topic, whose partitions may not have leaders yet
 * @param sourceUrl the directory from which the topic keeps reading the restored records
 * @param partitions the offsets in the store at the time of the request, in partition order
 * @param warnings notes for the operator, such as the partitions that have no manifest
 */
public record RestoredTopic(TopicDescription topic, String sourceUrl, List<Offsets> partitions, List<String> warnings) {
    /**
     * The restored range of one partition.
     *
     * @param startOffset the first offset
     * @param endOffset the offset that the next record gets
     */
    public record Offsets(long startOffset, long endOffset) {}
}
