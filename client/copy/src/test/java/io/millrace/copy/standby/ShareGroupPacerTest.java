package io.millrace.copy.standby;

import static io.millrace.copy.standby.CheckpointStoreTest.jobs;
import static io.millrace.copy.standby.CheckpointStoreTest.queue;
import static org.assertj.core.api.Assertions.assertThat;

import io.millrace.protocol.v1.Checkpoint;
import io.millrace.protocol.v1.ShareGroupBackup;
import java.util.List;
import java.util.function.Consumer;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.ValueSource;

class ShareGroupPacerTest {
    private final ShareGroupPacer pacer = new ShareGroupPacer();

    @ParameterizedTest
    @ValueSource(ints = {1_000, 10_000})
    void writtenBytesDoNotDependOnTheBacklog(int backlog) {
        List<Checkpoint> states = List.of(group(backlog), group(backlog + 1));
        Checkpoint own = states.get(0);
        long bytes = 0;
        int seconds = 1_000;
        for (int second = 0; second < seconds; second++) {
            Checkpoint next = states.get(1 - states.indexOf(own));
            if (pacer.pace(next, own, 1_000L * second).equals(next)) {
                bytes += next.getSerializedSize();
                own = next;
            }
        }
        assertThat(bytes / seconds).isBetween(1_500L, 2_500L);
    }

    @Test
    void smallGroupIsWrittenAtEachCheckpoint() {
        for (int i = 1; i < 5; i++) {
            assertThat(pacer.pace(group(i + 1), group(i), 0)).isEqualTo(group(i + 1));
        }
    }

    @Test
    void groupIsDueAfterARefusalAnInterruptedWriteOrAReset() {
        Checkpoint next = group(1_502);
        assertThat(pacer.pace(next, group(1_500), 0)).isEqualTo(next);
        assertThat(pacer.pace(next, group(1_500), 1)).as("refused").isEqualTo(next);
        Checkpoint.Builder partial = next.toBuilder();
        partial.getItemsBuilder(0).removeEntries(2);
        assertThat(pacer.pace(next, partial.build(), 2)).as("interrupted").isEqualTo(next);
        assertThat(pacer.pace(next, group(1_501), 3)).isEqualTo(group(1_501));

        pacer.reset();

        assertThat(pacer.pace(next, group(1_501), 4)).isEqualTo(next);
    }

    @Test
    void groupIsDueIfItsCopyWouldSkipJobs() {
        Checkpoint copy = group(1_501);
        pacer.pace(copy, group(1_500), 0);
        assertThat(pacer.pace(edited(it -> it.getCursorsBuilder(0).setPosition(2_000_000)), copy, 1))
                .as("the group has only advanced")
                .isEqualTo(copy);

        assertThat(List.of(
                        edited(it -> it.addCursorsBuilder().setTopic("subscribed")),
                        edited(it -> it.getCursorsBuilder(0).setPosition(7)),
                        edited(it -> it.getCursorsBuilder(0).setRedriveEnd(7)),
                        edited(it -> it.getCursorsBuilder(0).addRedrivenOffsets(7)),
                        edited(it -> it.putSettings("ttl.ms", "86400000"))))
                .allMatch(next -> pacer.pace(next, copy, 2).equals(next));
        Checkpoint notStarted = edited(it -> it.getCursorsBuilder(0).setPosition(-1));
        assertThat(pacer.pace(copy, notStarted, 3).equals(copy)).isTrue();
    }

    /** Returns a group after an edit of its last page. */
    private static Checkpoint edited(Consumer<ShareGroupBackup.Builder> edit) {
        Checkpoint.Builder group = group(1_502).toBuilder();
        edit.accept(group.getItemsBuilder(0).getEntriesBuilder(2).getShareGroupBuilder());
        return group.build();
    }

    private static Checkpoint group(int backlog) {
        return queue(jobs(backlog), List.of());
    }
}
