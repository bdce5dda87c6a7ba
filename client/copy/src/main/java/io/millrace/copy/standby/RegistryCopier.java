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

/** The copy of the schema registry. It always reads the primary's current state. Thread-safe. */
final class RegistryCopier {
    private static final int PASSES_MAX = 3;
    private static final int GUIDS_MAX = 100_000;

    private final CheckpointClient source;
    private final CheckpointClient target;

    /** The GUIDs that records have named before a copy. Unlike an id, a GUID does not appear in data by accident. */
    private final Set<SchemaId> checkedGuids = ConcurrentHashMap.newKeySet();

    private volatile Set<String> copiedKeys = Set.of();
    private volatile @Nullable StateItem sourceVersion;

    /** The versions of both registries before the latest pass without problems. */
    private List<StateItem> comparedVersions = List.of();

    RegistryCopier(CheckpointClient source, CheckpointClient target) {
        this.source = source;
        this.target = target;
    }

    /** Problems are left to the next round, because a full registry must not stop the records. */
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

    /** Returns the problems. A pass is repeated, because a subject can gain a schema while it runs. */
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
