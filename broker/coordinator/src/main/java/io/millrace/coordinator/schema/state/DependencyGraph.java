package io.millrace.coordinator.schema.state;

import io.millrace.coordinator.format.SchemaReply;
import io.millrace.coordinator.format.StoredSchemaRecord.Schema;
import io.millrace.errors.ApiException;
import io.millrace.errors.SchemaErrorCode;
import io.millrace.protocol.v1.SchemaDefinition;
import io.millrace.protocol.v1.SchemaReference;
import io.millrace.schema.Schemas;
import java.util.ArrayList;
import java.util.HashMap;
import java.util.HashSet;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.Set;
import java.util.stream.IntStream;

/**
 * The direct and indirect references of one schema. A parser accepts one text for each name, so a direct reference
 * wins, and otherwise the highest version. The result depends only on immutable schemas, so it never changes.
 */
final class DependencyGraph {
    private static final int EDGES_MAX = Schemas.DEPENDENCIES_MAX * Schemas.DEPENDENCIES_MAX;

    private record Edge(SchemaReference reference, Schema target, boolean direct) {}

    private final Map<String, Edge> chosen = new HashMap<>();
    private final Set<String> entered = new HashSet<>();
    private final Set<String> added = new HashSet<>();

    private DependencyGraph(SchemaTable table, Schema root) {
        List<Edge> edges = new ArrayList<>(edgesOf(table, root, true));
        Set<Integer> visited = new HashSet<>();
        for (int i = 0; i < edges.size(); i++) {
            Edge edge = edges.get(i);
            chosen.merge(edge.reference().getName(), edge, DependencyGraph::choose);
            if (chosen.size() > Schemas.DEPENDENCIES_MAX || edges.size() > EDGES_MAX) {
                throw tooMany();
            } else if (visited.add(edge.target().getId())) {
                edges.addAll(edgesOf(table, edge.target(), false));
            }
        }
    }

    /** Adds each dependency after those that it uses. Returns their size in bytes. */
    static long addTo(SchemaTable table, Schema root, SchemaReply.Entry.Builder entry) {
        return new DependencyGraph(table, root).add(root, entry);
    }

    private static List<Edge> edgesOf(SchemaTable table, Schema from, boolean direct) {
        return IntStream.range(0, from.getReferenceIdsCount())
                .mapToObj(i ->
                        new Edge(from.getDefinition().getReferences(i), table.schema(from.getReferenceIds(i)), direct))
                .toList();
    }

    /** Direct edges come first. */
    private static Edge choose(Edge first, Edge next) {
        SchemaReference reference = next.reference();
        if (!next.direct() && reference.getSubject().equals(first.reference().getSubject())) {
            return first.direct() || first.reference().getVersion() >= reference.getVersion() ? first : next;
        } else if (first.target().getFingerprint().equals(next.target().getFingerprint())) {
            return first;
        }
        throw invalid("give the name '" + reference.getName()
                + "' to different schemas; list each name once, and use the same subject for it everywhere");
    }

    private long add(Schema schema, SchemaReply.Entry.Builder entry) {
        long bytes = 0;
        for (SchemaReference reference : schema.getDefinition().getReferencesList()) {
            String name = reference.getName();
            if (entered.add(name)) {
                Edge edge = Objects.requireNonNull(chosen.get(name));
                SchemaDefinition used = edge.target().getDefinition();
                bytes += add(edge.target(), entry) + used.getSerializedSize();
                entry.addDependencySubjects(edge.reference().getSubject());
                entry.getSchemaBuilder().addDependenciesBuilder().setName(name).setText(used.getText());
                added.add(name);
            } else if (!added.contains(name)) {
                throw invalid("make '" + name + "' depend on itself; refer to another version of it");
            }
        }
        return bytes;
    }

    static ApiException tooMany() {
        return invalid("exceed " + Schemas.DEPENDENCIES_MAX + " schemas or " + Schemas.RESOLVED_BYTES_MAX
                + " bytes; use fewer");
    }

    private static ApiException invalid(String problem) {
        return SchemaErrorCode.INVALID_SCHEMA.exception(
                "Invalid schema: its direct and indirect references " + problem);
    }
}
