package io.millrace.copy.checkpoint;

import static org.assertj.core.api.Assertions.assertThat;

import io.millrace.protocol.TopicPartition;
import io.millrace.protocol.v1.ShareGroupBackup;
import io.millrace.protocol.v1.StateEntry;
import java.util.Map;
import org.junit.jupiter.api.Test;

class StateFilterTest {
    private final StateFilter onlyJobs =
            new StateFilter(Map.of(new TopicPartition("jobs", 0), 3L), false, false, warning -> {});

    @Test
    void queueThatWasNeverReadIsRestoredWithTheSettingsOfItsGroup() {
        assertThat(onlyJobs.apply(entryOf(group("jobs")))).contains(entryOf(group("jobs")));
        assertThat(onlyJobs.apply(entryOf(group("other")))).isEmpty();
    }

    @Test
    void groupThatReadsOnlyOtherTopicsIsNotRestoredDespiteItsName() {
        var group =
                group("jobs").addCursors(ShareGroupBackup.Cursor.newBuilder().setTopic("other"));

        assertThat(onlyJobs.apply(entryOf(group))).isEmpty();
    }

    private static ShareGroupBackup.Builder group(String name) {
        return ShareGroupBackup.newBuilder().setGroup(name).putSettings("lease.ms", "600000");
    }

    private static StateEntry entryOf(ShareGroupBackup.Builder group) {
        return StateEntry.newBuilder().setShareGroup(group).build();
    }
}
