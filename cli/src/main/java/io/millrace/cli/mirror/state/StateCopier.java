package io.millrace.cli.mirror.state;

import io.millrace.client.MillraceClient;
import io.millrace.protocol.TopicPartition;
import io.millrace.protocol.record.StoredRecord;
import java.util.List;
import java.util.Map;

public final class StateCopier {
    public interface Ledger {
        String get(String key);

        void put(List<String> keys, String value);
    }

    public record Snapshot() {}

    public StateCopier(MillraceClient source, MillraceClient target, Ledger ledger) {}

    public Snapshot export() {
        return new Snapshot();
    }

    public List<String> importEarly(Snapshot s, Map<TopicPartition, Long> copiedEnds) {
        return List.of();
    }

    public List<String> importAll(Snapshot s, Map<TopicPartition, Long> copiedEnds) {
        return List.of();
    }

    public void copySchemasOf(List<StoredRecord> records) {}

    public static void beforeFailover(MillraceClient target) {}
}
