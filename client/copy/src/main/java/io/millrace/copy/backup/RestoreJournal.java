package io.millrace.copy.backup;

import io.millrace.client.MillraceClient;
import io.millrace.client.producer.PartitionImporter;
import io.millrace.copy.log.LogReader;
import io.millrace.protocol.Bytes;
import io.millrace.protocol.Sha256;
import io.millrace.protocol.TopicPartition;
import io.millrace.protocol.record.StoredRecord;
import java.util.HashMap;
import java.util.HexFormat;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.Optional;

/**
 * The finished steps of one restore. They are in a topic of the target cluster, because the backup may be read-only.
 * Each write is conditional on the end offset, so only one of two concurrent runs continues. Not thread-safe.
 */
public final class RestoreJournal {
    private final MillraceClient client;
    private final String topic;
    private final PartitionImporter writer;
    private final Map<String, String> results = new HashMap<>();
    private long end;

    /** @param identity everything that determines what is restored */
    public RestoreJournal(MillraceClient client, String identity) {
        this.client = client;
        this.topic = "millrace-restore-" + hash(Bytes.utf8(identity)).substring(0, 16);
        this.writer = client.importer(topic, 0);
    }

    static String hash(Bytes bytes) {
        return HexFormat.of().formatHex(Sha256.newDigest().digest(bytes.toByteArray()));
    }

    String topic() {
        return topic;
    }

    void load() {
        end = writer.endOffset();
        new LogReader(client)
                .forEachRecord(
                        new TopicPartition(topic, 0),
                        0,
                        end,
                        record -> results.put(
                                Objects.requireNonNull(record.key()).toUtf8(),
                                Objects.requireNonNull(record.value()).toUtf8()));
    }

    Optional<String> result(String step) {
        return Optional.ofNullable(results.get(step));
    }

    void put(String step, String result) {
        var record = new StoredRecord(end, System.currentTimeMillis(), Bytes.utf8(step), Bytes.utf8(result), List.of());
        writer.append(end, List.of(record), end + 1);
        end++;
        results.put(step, result);
    }

    /** Runs an action unless it has finished before. A crash can repeat the latest action. */
    void once(String step, Runnable action) {
        if (!results.containsKey(step)) {
            action.run();
            put(step, "");
        }
    }
}
