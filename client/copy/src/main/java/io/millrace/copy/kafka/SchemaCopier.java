package io.millrace.copy.kafka;

import io.millrace.client.MillraceClient;
import io.millrace.client.admin.schema.SchemaVersion;
import io.millrace.copy.CopyException;
import io.millrace.copy.SourceOptions;
import io.millrace.copy.schema.RegistrySnapshot;
import io.millrace.copy.schema.SchemaImporter;
import io.millrace.protocol.TopicPartition;
import io.millrace.protocol.record.StoredRecord;
import io.millrace.schema.WireFormat;
import java.net.URI;
import java.util.HashSet;
import java.util.Map;
import java.util.Set;
import java.util.function.Consumer;

/** The copier of a schema registry with Confluent's REST API. Only {@link #lacksSchemaOf} is thread-safe. */
final class SchemaCopier {
    /**
     * The ids that the target skips at the cutover. The source may have used higher ids than it lists, because its REST
     * API does not show permanently deleted schemas.
     */
    private static final int CUTOVER_ID_GAP = 100_000;

    private final SourceRegistry source;
    private final SchemaImporter importer;
    private final SourceOptions options;
    private long dueNanos = System.nanoTime();
    private boolean started;
    private volatile Set<Integer> importedIds = Set.of();

    /**
     * The ends of the source's logs just before the latest copy of the registry. That copy has the schemas of all
     * records below them.
     */
    private volatile Map<TopicPartition, Long> coveredEnds = Map.of();

    SchemaCopier(URI url, MillraceClient target, SourceOptions options) {
        this.source = new SourceRegistry(url, options.registryCredentials(), options.timeout());
        this.importer = new SchemaImporter(target.schemas(), true);
        this.options = options;
    }

    /**
     * Copies the changes of the registry. Unless {@code isLast} is set, it skips calls so that copying takes at most a
     * fifth of the time, and after its first success it only warns of an outage.
     */
    void copy(Map<TopicPartition, Long> ends, boolean isLast, Consumer<String> warn) {
        long startedNanos = System.nanoTime();
        if (!isLast && startedNanos - dueNanos < 0) {
            return;
        }

        try {
            RegistrySnapshot snapshot = source.read(options.subjects().asMatchPredicate());
            Set<Integer> ids = new HashSet<>(snapshot.schemas().keySet());
            for (SchemaVersion skipped : importer.run(snapshot)) {
                ids.remove(skipped.id());
                if (isLast && !skipped.deleted()) {
                    throw new CopyException(SchemaImporter.describeSkipped(skipped) + "; check --subjects");
                }
                warn.accept(SchemaImporter.describeSkipped(skipped));
            }
            importedIds = ids;
            coveredEnds = ends;
        } catch (SourceRegistry.UnavailableException e) {
            if (isLast || !started) {
                throw new CopyException(String.valueOf(e.getMessage()));
            }
            warn.accept(e.getMessage() + "; retrying");
        }
        dueNanos = startedNanos + (started ? 5 * (System.nanoTime() - startedNanos) : 0);
        started = true;
    }

    /** Returns whether the key or the value has a GUID, or seems to have an id that has not been imported. */
    boolean lacksSchemaOf(TopicPartition partition, StoredRecord record) {
        return record.offset() >= coveredEnds.getOrDefault(partition, 0L)
                && WireFormat.idsOf(record).stream().anyMatch(id -> !importedIds.contains(id.number()));
    }

    /** Returns the highest id that the target must not assign after the cutover. */
    int lastReservedId() {
        int highest = importedIds.stream().reduce(0, Math::max);
        return highest + Math.min(CUTOVER_ID_GAP, (Integer.MAX_VALUE - highest) / 2);
    }
}
