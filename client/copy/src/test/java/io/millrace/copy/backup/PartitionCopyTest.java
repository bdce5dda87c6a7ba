package io.millrace.copy.backup;

import static org.assertj.core.api.Assertions.assertThat;

import io.millrace.client.common.ErrorCode;
import io.millrace.client.common.MillraceException;
import io.millrace.client.consumer.FetchOptions;
import io.millrace.client.consumer.FetchedRecords;
import io.millrace.client.consumer.IsolationLevel;
import io.millrace.client.consumer.OffsetRange;
import io.millrace.client.consumer.PartitionReader;
import io.millrace.copy.CopyListener;
import io.millrace.copy.backup.Manifest.SavedLog;
import io.millrace.protocol.Bytes;
import io.millrace.protocol.TopicPartition;
import io.millrace.protocol.record.StoredRecord;
import io.millrace.protocol.v1.Record;
import java.io.IOException;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.NavigableMap;
import java.util.OptionalLong;
import java.util.TreeMap;
import java.util.UUID;
import java.util.concurrent.CompletableFuture;
import java.util.function.LongConsumer;
import org.jspecify.annotations.Nullable;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

/** Tests a copy against a log that retention and compaction change. Each fetch returns one record. */
class PartitionCopyTest implements PartitionReader {
    private static final long TOMBSTONE_MILLIS = 1_000;

    private final NavigableMap<Long, String> log = new TreeMap<>(Map.of(0L, "a", 1L, "b", 2L, "c"));
    private final List<String> warnings = new ArrayList<>();
    private final BackupDirectory directory;
    private LongConsumer beforeFetch = offset -> {};
    private long start;
    private long nowMillis;

    PartitionCopyTest(@TempDir Path path) {
        directory = BackupDirectory.at(path.toString());
    }

    @Test
    void lateIncrementDoesNotKeepAKeyWhoseTombstoneIsGone() throws IOException {
        SavedLog first = copy(null);
        log.remove(0L);
        log.put(4L, "d");
        assertThat(keys(copy(first))).as("in time").isEqualTo("abcd");
        nowMillis += TOMBSTONE_MILLIS;
        assertThat(keys(copy(first))).isEqualTo("bcd");
        assertThat(warnings).isEmpty();
    }

    @Test
    void keyThatIsReplacedDuringTheCopyIsNotLost() throws IOException {
        beforeFetch = offset -> {
            log.remove(1L);
            log.put(3L, "b");
        };
        assertThat(keys(copy(null))).isEqualTo("acb");
    }

    @Test
    void slowCopyWarnsAboutTombstones() throws IOException {
        log.remove(1L);
        beforeFetch = offset -> nowMillis += TOMBSTONE_MILLIS;
        copy(null);
        assertThat(warnings).singleElement().asString().contains("deleted keys");
    }

    @Test
    void retentionThatOvertakesTheCopyIsReported() throws IOException {
        beforeFetch = offset -> start = offset == 0 ? 0 : 2;
        SavedLog saved = copy(null);
        assertThat(saved.start() + keys(saved)).isEqualTo("2c");
        assertThat(warnings).singleElement().asString().contains("offsets 1 to 1 were deleted");
    }

    @Test
    void rewrittenLogIsCopiedAgain() throws IOException {
        SavedLog first = copy(null);
        log.putAll(Map.of(2L, "x", 3L, "y"));
        assertThat(keys(copy(first))).isEqualTo("abxy");
        assertThat(warnings).singleElement().asString().contains("differs");
    }

    @Test
    void savedSettingsWithPaddingAreUsable() {
        var settings =
                Map.of("cleanup.policy", " compact", "delete.retention.ms", "+086400000 ", "retention.ms", "-1 ");
        var topic = new Manifest.SavedTopic("t", new UUID(0, 0), 1, settings, List.of(), List.of(), Map.of(), 0, "");

        assertThat(topic.tombstoneMillis()).isEqualTo(86_400_000);
        assertThat(topic.settings()).containsEntry("retention.ms", "-1");
    }

    private SavedLog copy(@Nullable SavedLog earlier) throws IOException {
        var topic = new Manifest.SavedTopic(
                "t",
                new UUID(0, 0),
                1,
                Map.of("cleanup.policy", "compact,delete", "delete.retention.ms", "" + TOMBSTONE_MILLIS),
                List.of(),
                List.of(),
                Map.of(),
                0,
                "");
        var context = new PartitionCopy.Context(
                directory,
                new TransferProgress(CopyListener.NONE, Long.MAX_VALUE),
                () -> nowMillis,
                nowMillis,
                warnings::add);
        var copy = new PartitionCopy(context, this, topic, start, log.lastKey() + 1);
        if (earlier != null) {
            copy.continueFrom(earlier);
        }
        while (!copy.isDone()) {
            copy.copyChunk();
        }
        return copy.saved();
    }

    private String keys(SavedLog saved) throws IOException {
        StringBuilder keys = new StringBuilder();
        for (var chunk : saved.chunks()) {
            directory.read(
                    chunk.file(), Record.parser(), it -> keys.append(it.getKey().toStringUtf8()));
        }
        return keys.toString();
    }

    @Override
    public Bytes readBatches(long topicId, long offset, FetchOptions options) {
        throw new UnsupportedOperationException();
    }

    @Override
    public TopicPartition partition() {
        return new TopicPartition("t", 0);
    }

    @Override
    public CompletableFuture<OffsetRange> offsets(IsolationLevel isolation) {
        return CompletableFuture.completedFuture(new OffsetRange(start, log.lastKey() + 1));
    }

    @Override
    public CompletableFuture<OptionalLong> offsetForTimestamp(long millis) {
        throw new UnsupportedOperationException();
    }

    @Override
    public CompletableFuture<FetchedRecords> fetch(long offset, FetchOptions options) {
        beforeFetch.accept(offset);
        if (offset < start) {
            return CompletableFuture.failedFuture(new MillraceException(ErrorCode.OFFSET_OUT_OF_RANGE, "", Map.of()));
        }
        var next = log.ceilingEntry(offset);
        var record = new StoredRecord(next.getKey(), 0, Bytes.utf8(next.getValue()), Bytes.EMPTY, List.of());
        return offsets().thenApply(range -> new FetchedRecords(List.of(record), record.offset() + 1, range));
    }
}
