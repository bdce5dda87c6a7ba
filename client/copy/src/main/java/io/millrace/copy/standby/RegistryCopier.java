package io.millrace.copy.standby;

import com.google.common.collect.Streams;
import io.millrace.copy.Tasks;
import io.millrace.copy.checkpoint.CheckpointClient;
import io.millrace.protocol.record.StoredRecord;
import io.millrace.protocol.v1.StateItem;
import io.millrace.protocol.v1.StateItem.Kind;
import io.millrace.schema.SchemaId;
import io.millrace.schema.WireFormat;
import java.util.ArrayList;
import java.util.Collections;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.Set;
import java.util.TreeSet;
import java.util.concurrent.ConcurrentHashMap;
import java.util.stream.Stream;
import org.jspecify.annotations.Nullable;

/**
 * The copier of the schema registry. It copies the primary's current state, and not the state at a checkpoint.
 * Thread-safe.
 */
final class RegistryCopier {
    private static final int PASSES_MAX = 3;
    private static final int GUIDS_MAX = 100_000;

    private final CheckpointClient source;
    private final CheckpointClient target;

    /**
     * The schema GUIDs in records for which the registry has already been checked. Numeric ids are not remembered in
     * this way: ordinary data can look like an id by accident, and a real schema can get that id later.
     */
    private final Set<SchemaId> checkedGuids = ConcurrentHashMap.newKeySet();

    private volatile Set<String> copiedKeys = Set.of();
    private volatile @Nullable StateItem sourceVersion;

    /** The versions of both registries before the latest pass without problems. */
    private List<StateItem> comparedVersions = List.of();

    RegistryCopier(CheckpointClient source, CheckpointClient target) {
        this.source = source;
        this.target = target;
    }

    /**
     * Copies the registry if the records may use a schema that the standby lacks. If the standby refuses a schema, for
     * example because its registry is full, the records must still be copied. This method therefore ignores such
     * problems, and the call of {@link #copy} at the next checkpoint reports them.
     */
    void copySchemasOf(Iterable<StoredRecord> records) {
        List<SchemaId> unknown = Streams.stream(records)
                .flatMap(record -> WireFormat.idsOf(record).stream())
                .filter(id -> !copiedKeys.contains("id/" + id.number()) && !checkedGuids.contains(id))
                .toList();
        if (!unknown.isEmpty() && !versionOf(source).equals(sourceVersion)) {
            copy();
        }
        if (checkedGuids.size() > GUIDS_MAX) {
            checkedGuids.clear();
        }
        unknown.stream().filter(id -> id.guid() != null).forEach(checkedGuids::add);
    }

    /**
     * Copies the differences, and returns the problems. If a subject gains a new schema during a pass, the standby can
     * refuse that subject, because it lacks the schema. A pass with problems is therefore repeated.
     */
    synchronized List<String> copy() {
        List<StateItem> versions = List.of(versionOf(source), versionOf(target));
        List<String> problems = List.of();
        for (int pass = 0; pass < PASSES_MAX && !versions.equals(comparedVersions); pass++) {
            problems = copyDifferences();
            comparedVersions = problems.isEmpty() ? versions : List.of();
        }
        sourceVersion = versions.get(0);
        return problems;
    }

    private List<String> copyDifferences() {
        Map<String, Long> wanted = hashesOf(source);
        Map<String, Long> current = hashesOf(target);
        Set<String> keys = new TreeSet<>(wanted.keySet());
        keys.addAll(current.keySet());
        keys.removeIf(key -> key.equals("counter")
                ? wanted.getOrDefault(key, 0L) <= current.getOrDefault(key, 0L)
                : Objects.equals(wanted.get(key), current.get(key)));
        // A schema is added before the subjects that use it, and removed after them.
        List<String> problems = Collections.synchronizedList(new ArrayList<>());
        transfer(keys.stream().filter(key -> !key.startsWith("subject/") && wanted.containsKey(key)), problems);
        transfer(keys.stream().filter(key -> key.startsWith("subject/")), problems);
        transfer(keys.stream().filter(key -> !key.startsWith("subject/") && !wanted.containsKey(key)), problems);
        copiedKeys = wanted.keySet();
        return problems;
    }

    private void transfer(Stream<String> keys, List<String> problems) {
        Tasks.inParallel(
                keys.toList(),
                key -> Tasks.unlessRefused(
                        "schemas " + key,
                        problems,
                        () -> target.write(request()
                                .setName(key)
                                .mergeFrom(source.read(request().setName(key)))
                                .build())));
    }

    private static StateItem.Builder request() {
        return StateItem.newBuilder().setKind(Kind.SCHEMAS);
    }

    private static StateItem versionOf(CheckpointClient cluster) {
        return cluster.read(request());
    }

    private static Map<String, Long> hashesOf(CheckpointClient cluster) {
        Map<String, Long> hashes = new HashMap<>();
        StateItem page = StateItem.getDefaultInstance();
        do {
            page = cluster.read(request().setAfter(page.getAfter()));
            hashes.putAll(page.getVersionsMap());
        } while (page.hasAfter());
        return hashes;
    }
}
