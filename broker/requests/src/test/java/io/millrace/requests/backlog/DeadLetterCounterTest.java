package io.millrace.requests.backlog;

import static org.assertj.core.api.Assertions.assertThat;

import io.millrace.coordinator.format.StoredCursor;
import io.millrace.coordinator.transfer.model.ReadResult;
import io.millrace.partition.replica.api.PartitionReply.Offsets;
import io.millrace.protocol.Bytes;
import io.millrace.protocol.record.Header;
import io.millrace.protocol.record.StoredRecord;
import io.millrace.requests.backlog.DeadLetterCounter.Letters;
import io.millrace.requests.backlog.DeadLetterCounter.Tally;
import java.util.ArrayList;
import java.util.List;
import java.util.Optional;
import java.util.OptionalLong;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.CompletionStage;
import java.util.function.Function;
import org.junit.jupiter.api.Test;

/** Tests the count of open dead letters on a log that returns one record for each read. */
class DeadLetterCounterTest {
    private final DeadLetterCounter counter = new DeadLetterCounter();
    private final List<StoredRecord> records = new ArrayList<>();
    private final StoredCursor.Builder redrives = StoredCursor.newBuilder();
    private long logStart;
    private int reads;

    private void append(String... groups) {
        for (String group : groups) {
            List<Header> headers = List.of(
                    new Header("dlq.consumer.group", Bytes.utf8(group)),
                    new Header("dlq.original.topic", Bytes.utf8("jobs")),
                    new Header("dlq.original.partition", Bytes.utf8("0")),
                    new Header("dlq.original.offset", Bytes.utf8("0")),
                    new Header("dlq.failure.reason", Bytes.utf8("rejected")),
                    new Header("dlq.retry.count", Bytes.utf8("0")));
            records.add(new StoredRecord(records.size(), 0, null, null, headers));
        }
    }

    private CompletionStage<Tally> read(long offset, Function<ReadResult, Tally> then) {
        reads++;
        return CompletableFuture.completedFuture(then.apply(new ReadResult(
                List.of(records.get((int) offset)), List.of(), offset + 1, logStart, records.size(), false)));
    }

    private OptionalLong count() {
        var offsets = new Offsets(0, logStart, records.size(), Optional.empty());
        return counter.count(new Letters("mine", "jobs", 1), redrives.build(), offsets, this::read)
                .toCompletableFuture()
                .join();
    }

    @Test
    void countsOnlyTheOpenLettersOfItsGroup() {
        append("mine", "other", "mine", "mine", "mine");
        assertThat(count()).hasValue(4);

        redrives.addRedrivenOffsets(2);
        assertThat(count()).hasValue(3);
        logStart = 1;
        assertThat(count()).hasValue(2);
        redrives.setResolvedOffset(4);
        assertThat(count()).hasValue(1);
        redrives.setResolvedOffset(5);
        assertThat(count()).hasValue(0);
    }

    @Test
    void readsEachRecordOnceAndReportsNoPartialCount() {
        for (int i = 0; i <= DeadLetterCounter.READS_MAX; i++) {
            append("mine");
        }
        assertThat(count()).isEmpty();
        assertThat(count()).hasValue(records.size());

        append("mine");
        assertThat(count()).hasValue(records.size());
        assertThat(count()).hasValue(records.size());
        assertThat(reads).isEqualTo(records.size());
    }
}
