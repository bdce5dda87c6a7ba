package io.millrace.cli.mirror;

import static org.assertj.core.api.Assertions.assertThat;

import java.util.Map;
import java.util.Optional;
import java.util.Set;
import org.apache.kafka.common.TopicPartition;
import org.junit.jupiter.api.Test;

class CopyProgressTest {
    private static final TopicPartition FIRST = new TopicPartition("orders", 0);
    private static final TopicPartition SECOND = new TopicPartition("orders", 1);

    private final CopyProgress progress = new CopyProgress(0);

    private static Map<TopicPartition, Long> ends(long first, long second) {
        return Map.of(FIRST, first, SECOND, second);
    }

    private CopyProgress.Sample sample(long millis, String topicId, Map<TopicPartition, Long> ends) {
        return new CopyProgress.Sample(
                millis,
                progress.copiedEnds(progress.latest()),
                Map.of("orders", new SourceCluster.Topic("orders", topicId, 2, Map.of(), Set.of())),
                ends);
    }

    @Test
    void stateWaitsUntilEveryPartitionHasReachedALaterSample() {
        progress.add(sample(1_000, "id", ends(5, 5)), ends(9, 4));
        assertThat(progress.hasRecordsOf(500)).isFalse();
        assertThat(progress.report(1, 3_000).lagRecords()).isEqualTo(1);

        progress.onCopied(ends(9, 5), Set.of());
        assertThat(progress.hasRecordsOf(500)).isTrue();
        assertThat(progress.hasRecordsOf(1_500)).isFalse();
        assertThat(progress.report(1, 3_000).lagMillis()).isEqualTo(2_000);
    }

    @Test
    void aRecreatedTopicNeitherBlocksTheStateNorGetsItsOldPositions() {
        CopyProgress.Sample old = sample(1_000, "old", ends(100, 100));
        progress.add(old, ends(0, 0));
        progress.add(sample(2_000, "new", ends(1, 1)), ends(1, 1));

        assertThat(progress.hasRecordsOf(1_500)).isTrue();
        assertThat(progress.copiedEnds(old)).isEmpty();
    }

    @Test
    void aFailoverNamesTheMissingOffsetsAndTheTransactionsThatMayBeIncomplete() {
        progress.add(sample(1_000, "id", ends(3, 3)), ends(3, 3));
        progress.add(sample(2_000, "id", ends(3, 3)), ends(3, 3));
        progress.add(sample(3_000, "id", ends(6, 6)), ends(3, 3));
        progress.onCopied(ends(6, 3), Set.of(FIRST, SECOND));
        progress.onStateCopied(500);

        assertThat(FailoverReport.format(
                        Map.of(Mirror.convert(FIRST), 6L, Mirror.convert(SECOND), 3L),
                        Optional.of(progress.report(1, 9_000))))
                .contains(
                        "ends at offset 6; transactions at offsets 3 to 5 may be incomplete\n",
                        "ends at offset 3; offsets 3 to 5 are missing\n",
                        "last 7 s");
    }

    @Test
    void standbyHasNotCaughtUpBeforeItsStateIsCopied() {
        progress.add(sample(1_000, "id", ends(1, 1)), ends(1, 1));
        assertThat(progress.report(1, 2_000).caughtUp()).isFalse();

        progress.onStateCopied(500);
        assertThat(progress.report(1, 2_000).caughtUp()).isTrue();
    }

    @Test
    void stateWaitsWhileTheEndOfAPartitionIsUnknown() {
        var topic = new SourceCluster.Topic("orders", "id", 2, Map.of(), Set.of(1));
        progress.add(new CopyProgress.Sample(1_000, Map.of(), Map.of("orders", topic), Map.of(FIRST, 1L)), ends(1, 1));
        assertThat(progress.hasRecordsOf(500)).isFalse();

        progress.add(sample(2_000, "id", ends(1, 1)), ends(1, 1));
        assertThat(progress.hasRecordsOf(500)).isTrue();
    }
}
