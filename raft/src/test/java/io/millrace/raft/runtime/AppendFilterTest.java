package io.millrace.raft.runtime;

import static org.assertj.core.api.Assertions.assertThat;

import io.millrace.raft.log.storage.DiskSpace;
import io.millrace.raft.message.Message.AppendRequest;
import io.millrace.raft.model.Entry;
import io.millrace.raft.model.EntryType;
import io.millrace.raft.model.LogPosition;
import io.millrace.raft.model.NodeId;
import io.millrace.raft.model.Payload;
import java.util.ArrayList;
import java.util.List;
import org.junit.jupiter.api.Test;

/** The follower has the entries 1 to 10. */
class AppendFilterTest {
    private static final AppendFilter.Log LOG =
            new AppendFilter.Log(LogPosition.ZERO, 10, position -> position.index() <= 10);

    private final AppendFilter filter = new AppendFilter(records -> false);

    private AppendRequest apply(DiskSpace space, long previous, long commitIndex, EntryType... types) {
        List<Entry> entries = new ArrayList<>();
        for (EntryType type : types) {
            entries.add(new Entry(previous + 1 + entries.size(), 1, type, Payload.EMPTY));
        }
        var request =
                new AppendRequest(new NodeId(1), new NodeId(2), 1, new LogPosition(previous, 1), entries, commitIndex);
        return (AppendRequest) filter.apply(request, space, LOG);
    }

    @Test
    void recordsAreDroppedWithoutARejectionUnlessOneIsRequested() {
        assertThat(apply(DiskSpace.EXHAUSTED, 10, 10, EntryType.DATA).entries()).isEmpty();
        assertThat(apply(DiskSpace.EXHAUSTED, 11, 10).previous()).isEqualTo(LogPosition.ZERO);

        filter.reportDroppedEntries();

        assertThat(apply(DiskSpace.EXHAUSTED, 11, 10).previous().index()).isEqualTo(11);
        assertThat(apply(DiskSpace.EXHAUSTED, 11, 10).previous()).isEqualTo(LogPosition.ZERO);
    }

    @Test
    void deletionUsesTheReserveUntilItIsGone() {
        assertThat(apply(DiskSpace.FULL, 10, 10, EntryType.TRUNCATE_PREFIX).entries())
                .isEmpty();
        assertThat(apply(DiskSpace.EXHAUSTED, 10, 10, EntryType.TRUNCATE_PREFIX, EntryType.DATA)
                        .entries())
                .extracting(Entry::type)
                .containsExactly(EntryType.TRUNCATE_PREFIX);
    }

    @Test
    void uncommittedRecordsBeforeADeletionAreAcceptedOnlyIfTheGroupNeedsThisFollower() {
        assertThat(apply(DiskSpace.EXHAUSTED, 12, 12, EntryType.TRUNCATE_PREFIX)
                        .previous()
                        .index())
                .isEqualTo(12);
        assertThat(apply(DiskSpace.EXHAUSTED, 10, 12, EntryType.DATA, EntryType.DATA)
                        .entries())
                .isEmpty();

        assertThat(apply(DiskSpace.EXHAUSTED, 12, 10, EntryType.TRUNCATE_PREFIX)
                        .previous()
                        .index())
                .isEqualTo(12);
        assertThat(apply(DiskSpace.EXHAUSTED, 10, 10, EntryType.DATA, EntryType.DATA)
                        .entries())
                .hasSize(2);
    }
}
