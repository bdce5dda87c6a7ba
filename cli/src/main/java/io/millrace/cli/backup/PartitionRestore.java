package io.millrace.cli.backup;

import io.millrace.cli.backup.Manifest.Chunk;
import io.millrace.cli.backup.Manifest.SavedLog;
import io.millrace.cli.support.CliException;
import io.millrace.client.MillraceClient;
import io.millrace.client.producer.PartitionImporter;
import io.millrace.protocol.TopicPartition;
import io.millrace.protocol.record.StoredRecord;
import io.millrace.protocol.v1.Record;
import java.io.IOException;
import java.util.ArrayList;
import java.util.List;

/** The import of one saved log into an empty partition. Not thread-safe. */
final class PartitionRestore {
    private static final int BATCH_BYTES = 1 << 20;

    private final MillraceClient client;
    private final PartitionImporter importer;
    private final TopicPartition partition;
    private final SavedLog log;
    private final TransferProgress progress;
    private final List<StoredRecord> batch = new ArrayList<>();
    private long batchBytes;
    private long position;
    private long end;
    private long oldestMillis = Long.MAX_VALUE;

    PartitionRestore(MillraceClient client, TopicPartition partition, SavedLog log, TransferProgress progress) {
        this.client = client;
        this.importer = client.importer(partition.topic(), partition.partition());
        this.partition = partition;
        this.log = log;
        this.progress = progress;
        this.end = log.end();
    }

    /** Imports the records before the first one that is later than {@code untilMillis}, and returns the end offset. */
    long run(BackupDirectory directory, long untilMillis) throws IOException {
        if (log.start() > 0) {
            flush(log.start());
            client.admin().deleteRecords(partition.topic(), partition.partition(), log.start());
        }
        for (Chunk chunk : log.chunks()) {
            directory.read(chunk.file(), Record.parser(), record -> add(record, untilMillis));
            if (chunk.lastOffset() >= end) {
                break;
            }
        }
        flush(end);
        long actual = importer.endOffset();
        if (actual != end) {
            throw new CliException(
                    partition + " ends at offset " + actual + " instead of " + end + "; stop its producers");
        }
        return end;
    }

    /** Returns the lowest imported timestamp. */
    long oldestMillis() {
        return oldestMillis;
    }

    private void add(Record record, long untilMillis) {
        if (record.getOffset() < log.start() || record.getOffset() >= end) {
            return;
        } else if (record.getTimestampMillis() > untilMillis) {
            end = record.getOffset();
            return;
        }
        oldestMillis = Math.min(oldestMillis, record.getTimestampMillis());
        batch.add(ChunkRecords.decode(record));
        batchBytes += record.getSerializedSize();
        if (batchBytes >= BATCH_BYTES) {
            flush(record.getOffset() + 1);
        }
    }

    private void flush(long nextOffset) {
        if (nextOffset > position) {
            importer.append(position, batch, nextOffset);
            position = nextOffset;
            progress.add(batch.size(), batchBytes, partition, position, end);
            batch.clear();
            batchBytes = 0;
        }
    }
}
