package io.millrace.cli.mirror;

import io.millrace.cli.mirror.state.StateCopier;
import io.millrace.client.MillraceClient;
import io.millrace.client.common.MillraceException;
import io.millrace.client.consumer.FetchOptions;
import io.millrace.client.consumer.FetchedRecords;
import io.millrace.client.consumer.IsolationLevel;
import io.millrace.client.consumer.PartitionReader;
import io.millrace.protocol.Bytes;
import io.millrace.protocol.record.StoredRecord;
import io.millrace.protocol.standby.ClusterRole;
import java.util.ArrayList;
import java.util.Collections;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.concurrent.ConcurrentHashMap;
import java.util.function.Consumer;
import java.util.stream.Collectors;

/**
 * The mirror's durable notes in the target, in the compacted topic {@value #TOPIC}. They map each copy's UUID and each
 * copied ACL rule to its source. A standby adds the keys of {@link Lineage}. Thread-safe.
 */
final class MirrorLedger implements StateCopier.Ledger {
    static final String TOPIC = ClusterRole.LEDGER_TOPIC;

    private static final Map<String, String> SETTINGS =
            Map.of("cleanup.policy", "compact", "flush.policy", "commit", "deduplication.window.ms", "off");

    private final MillraceClient client;
    private final Map<String, String> entries = new ConcurrentHashMap<>();
    private long endOffset;

    MirrorLedger(MillraceClient client) {
        this.client = client;
    }

    void create(int replicationFactor) {
        client.admin().createTopic(TOPIC, 1, replicationFactor, SETTINGS);
    }

    /** Reads what was added since the last call, and returns all entries. */
    synchronized Map<String, String> reload() {
        long end = client.importer(TOPIC, 0).endOffset();
        read(client.reader(TOPIC, 0), endOffset, end, IsolationLevel.READ_UNCOMMITTED, this::apply);
        endOffset = end;
        return Collections.unmodifiableMap(entries);
    }

    private void apply(StoredRecord record) {
        Bytes value = record.value();
        entries.compute(
                Objects.requireNonNull(record.key()).toUtf8(), (key, old) -> value == null ? null : value.toUtf8());
    }

    @Override
    public String get(String key) {
        return entries.getOrDefault(key, "");
    }

    @Override
    public void put(List<String> keys, String value) {
        putAll(keys.stream().distinct().collect(Collectors.toMap(key -> key, key -> value)));
    }

    /** Stores entries, and deletes those with an empty value. It imports them, because a standby refuses producers. */
    synchronized void putAll(Map<String, String> changes) {
        while (true) {
            long from = endOffset;
            List<StoredRecord> records = new ArrayList<>();
            changes.forEach((key, value) -> records.add(new StoredRecord(
                    from + records.size(),
                    System.currentTimeMillis(),
                    Bytes.utf8(key),
                    value.isEmpty() ? null : Bytes.utf8(value),
                    List.of())));
            try {
                client.importer(TOPIC, 0).append(from, records, from + records.size());
                records.forEach(this::apply);
                endOffset += records.size();
                return;
            } catch (MillraceException e) {
                reload();
                if (endOffset == from) {
                    throw e; // Otherwise another writer has come first.
                }
            }
        }
    }

    /** Visits the records of an offset range. */
    static void read(
            PartitionReader reader, long from, long until, IsolationLevel isolation, Consumer<StoredRecord> visitor) {
        for (long offset = from; offset < until; ) {
            FetchedRecords fetched = reader.fetch(offset, FetchOptions.DEFAULT.withIsolationLevel(isolation))
                    .join();
            fetched.records().stream().filter(record -> record.offset() < until).forEach(visitor);
            offset = fetched.nextOffset();
        }
    }
}
