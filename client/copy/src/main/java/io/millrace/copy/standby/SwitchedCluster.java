package io.millrace.copy.standby;

import io.millrace.copy.log.LogBounds;
import io.millrace.protocol.OffsetGaps;
import io.millrace.protocol.TopicPartition;
import io.millrace.protocol.record.StoredRecord;
import io.millrace.protocol.standby.ClusterRole;
import io.millrace.protocol.v1.DescribeStandbyResponse;
import io.millrace.protocol.v1.SealPartitionsRequest;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.Set;

/**
 * The operations that a {@link Switchover} needs from one Millrace cluster. A parameter {@code version} is the version
 * of that cluster's role that the caller has seen. The call fails if the role has changed since.
 */
interface SwitchedCluster {
    /** Returns the addresses at which the other cluster's clients and tools find this one. */
    String address();

    /** Reads the metadata linearizably. */
    DescribeStandbyResponse describe();

    void changeRole(ClusterRole next);

    Map<TopicPartition, LogBounds> seal(long version, List<SealPartitionsRequest.Target> targets);

    /** Seals partitions, ends their open transactions, and returns their final ends. */
    Map<TopicPartition, LogBounds> sealAndEndTransactions(long version, List<SealPartitionsRequest.Target> targets);

    /** Returns the current offsets without sealing, for a dry run. */
    LogBounds bounds(TopicPartition partition);

    Set<String> compactedTopics();

    /** Returns the topics that acknowledge records before they are fsynced. */
    Set<String> unflushedTopics();

    /** Returns the first committed record of an offset range. */
    Optional<StoredRecord> firstRecord(TopicPartition partition, long from, long until);

    Map<String, String> readCopierStore();

    /** An empty value deletes its entry. */
    void writeCopierStore(long version, Map<String, String> changes);

    /** Records that partitions end with these gaps, so that the gaps count as neither lag nor loss. */
    void addGaps(long version, Map<TopicPartition, OffsetGaps.Gap> gaps);

    void deleteTopic(long version, String name);
}
