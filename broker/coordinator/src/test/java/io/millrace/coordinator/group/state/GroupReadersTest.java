package io.millrace.coordinator.group.state;

import static org.assertj.core.api.Assertions.assertThat;

import io.millrace.coordinator.format.FindReaders;
import io.millrace.coordinator.format.ReaderPosition;
import io.millrace.coordinator.format.StoredOffset;
import io.millrace.coordinator.format.StoredPendingOffset;
import io.millrace.coordinator.runtime.CommonMessages;
import io.millrace.coordinator.runtime.ReaderSearch;
import io.millrace.protocol.PartitionKey;
import java.util.Optional;
import java.util.Set;
import org.junit.jupiter.api.Test;

class GroupReadersTest {
    private static final PartitionKey PARTITION = new PartitionKey(7, 0);
    private static final long LOG_START = 3;

    private final GroupTable table = new GroupTable();

    @Test
    void lowerOfTheCommittedAndThePendingOffsetCounts() {
        table.apply(GroupRecords.offset("g", offset(PARTITION, 20)));
        addPending(1, 30);
        assertThat(firstNeeded(PARTITION)).hasValue(20L);
        addPending(2, 10);
        assertThat(firstNeeded(PARTITION)).hasValue(10L);
    }

    @Test
    void firstCommitKeepsEverythingWhileItsTransactionIsOpen() {
        table.apply(GroupRecords.group("g", 0, 0));
        addPending(1, 30);
        assertThat(firstNeeded(PARTITION)).hasValue(LOG_START);
    }

    @Test
    void offsetHoldsTheOtherPartitionsOfItsTopicButNotARecreatedTopic() {
        table.apply(GroupRecords.offset("g", offset(PARTITION, 20)));
        assertThat(firstNeeded(new PartitionKey(PARTITION.topicId(), 1))).hasValue(LOG_START);
        assertThat(firstNeeded(new PartitionKey(PARTITION.topicId() + 1, 0))).isEmpty();
    }

    private void addPending(long producerId, long offset) {
        var pending = StoredPendingOffset.newBuilder().setProducerId(producerId).setOffset(offset(PARTITION, offset));
        table.apply(GroupRecords.pendingOffset("g", pending.build()));
    }

    private static StoredOffset offset(PartitionKey partition, long offset) {
        return new OffsetAndMetadata(offset, "").toStored(partition);
    }

    private Optional<Long> firstNeeded(PartitionKey partition) {
        var request = FindReaders.newBuilder();
        request.addQueriesBuilder()
                .setPartition(CommonMessages.encode(partition))
                .setLogStartOffset(LOG_START);
        var search = new ReaderSearch(request.build());
        GroupReaders.add(table.group("g").orElseThrow(), table.transactions("g"), Set.of(), search);
        return search.result().getReadersMap().values().stream()
                .map(ReaderPosition::getOffset)
                .findFirst();
    }
}
