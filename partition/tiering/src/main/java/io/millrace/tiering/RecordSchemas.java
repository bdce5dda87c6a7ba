package io.millrace.tiering;

import io.millrace.protocol.record.RecordBatch;
import java.io.IOException;
import java.util.Map;
import java.util.NavigableSet;
import java.util.Set;

/** The source of the schemas that uploaded records name by their ids. Thread-safe. */
public interface RecordSchemas {
    /** The schemas of a cluster without a registry. */
    RecordSchemas NONE = new RecordSchemas() {
        @Override
        public void collectIds(RecordBatch batch, NavigableSet<Integer> ids) {}

        @Override
        public Map<Integer, byte[]> export(String topic, Set<Integer> ids) {
            return Map.of();
        }
    };

    /** Adds the ids that the keys and values of a batch seem to have. */
    void collectIds(RecordBatch batch, NavigableSet<Integer> ids);

    /**
     * Returns what a restore needs to register each of the ids that the registry knows. Blocks.
     *
     * @throws IOException if the registry is unavailable
     */
    Map<Integer, byte[]> export(String topic, Set<Integer> ids) throws IOException;
}
