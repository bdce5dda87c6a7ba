package io.millrace.requests.schema;

import io.millrace.coordinator.format.SchemaReply;
import io.millrace.coordinator.format.SubjectRevision;
import io.millrace.errors.SchemaErrorCode;
import io.millrace.protocol.v1.ResolvedSchema;
import io.millrace.protocol.v1.SchemaConfig.Compatibility;
import io.millrace.protocol.v1.SchemaDefinition;
import io.millrace.protocol.v1.SchemaReference;
import io.millrace.protocol.v1.SubjectVersion;
import io.millrace.schema.Schemas;
import io.millrace.schema.format.Budget;
import io.millrace.schema.format.ParsedSchema;
import io.millrace.schema.format.SchemaException;
import java.util.ArrayList;
import java.util.Comparator;
import java.util.List;
import java.util.stream.Stream;

/** A new schema, and its comparison with earlier versions within one budget. Used by one thread at a time. */
final class CompatibilityCheck {
    private static final int PROBLEMS_MAX = 50;

    /** Limits the earlier versions of one check, which it parses one at a time, to 800 MB. */
    private static final int HEAP_BYTES_PER_UNIT = 8;

    private final SchemaDefinition canonical;
    private final boolean normalize;
    private final List<Integer> candidateIds;
    private final ParsedSchema parsed;
    private final SubjectRevision revision;
    private final Budget budget = Budget.forCompatibility();
    private final List<String> problems = new ArrayList<>();
    private int compared;

    /** Parses the new schema, or throws the API error for an invalid one. */
    CompatibilityCheck(SchemaReply.Prepared prepared, String text, boolean normalize) {
        this.revision = prepared.getRevision();
        ResolvedSchema.Builder schema = prepared.getEntry().getSchema().toBuilder();
        SchemaDefinition.Builder definition = schema.getDefinitionBuilder().setText(text);
        try {
            ParsedSchema given = Schemas.parse(schema.build());
            definition.setText(given.canonicalText(normalize));
            // The canonical text is what readers parse, and it may be longer than the limit.
            this.parsed = definition.getText().equals(text) ? given : Schemas.parse(schema.build());
        } catch (SchemaException e) {
            throw SchemaErrorCode.INVALID_SCHEMA.exception("Invalid schema: " + e.getMessage());
        }
        this.canonical = definition.build();
        this.normalize = normalize;
        this.candidateIds = Stream.concat(
                        normalize ? prepared.getIdsWithSameReferencesList().stream() : Stream.empty(),
                        prepared.getIdsWithReferencesList().stream())
                .toList();
    }

    /** Returns references in the order of the normal form. */
    static List<SchemaReference> sorted(List<SchemaReference> references) {
        return references.stream()
                .sorted(Comparator.comparing(SchemaReference::getName))
                .toList();
    }

    /** Returns the ids of the subject's versions for which {@link #isSpellingOf} can be true. */
    List<Integer> candidateIds() {
        return candidateIds;
    }

    /**
     * Returns whether the new schema is a candidate's normal form, or an Avro schema that defines the types to which
     * the candidate refers. Parsing the latter with the candidate's dependencies turns its definitions into names, and
     * fails if a definition differs.
     */
    boolean isSpellingOf(ResolvedSchema candidate) {
        SchemaDefinition stored = candidate.getDefinition();
        if (canonical.getReferencesCount() > 0
                && !sorted(stored.getReferencesList()).equals(canonical.getReferencesList())) {
            return false;
        }
        try {
            String text = stored.getReferencesCount() == canonical.getReferencesCount()
                    ? canonical.getText()
                    : Schemas.parse(candidate.toBuilder()
                                    .setDefinition(canonical)
                                    .build())
                            .canonicalText(normalize);
            return text.equals(normalize ? Schemas.parse(candidate).canonicalText(true) : stored.getText());
        } catch (SchemaException e) {
            return false;
        }
    }

    SchemaDefinition canonical() {
        return canonical;
    }

    long heapBytes() {
        return parsed.heapBytes();
    }

    SubjectRevision revision() {
        return revision;
    }

    List<String> problems() {
        return problems;
    }

    /** Returns the ids that remain to be compared. The check ends at the first incompatible version. */
    List<Integer> remainingIds() {
        return problems.isEmpty()
                ? revision.getComparedList().stream()
                        .skip(compared)
                        .map(SubjectVersion::getId)
                        .toList()
                : List.of();
    }

    /** Compares with the first remaining id. A schema that was deleted meanwhile has made the revision stale. */
    void compareNext(SchemaReply.Entry earlier) {
        String version = "version " + revision.getCompared(compared++).getVersion();
        try {
            if (problems.isEmpty() && earlier.hasSchema()) {
                compare(earlier.getSchema(), version);
            }
        } catch (SchemaException e) {
            problems.add("cannot compare with " + version + ": " + e.getMessage() + ", or delete old versions");
        }
    }

    private void compare(ResolvedSchema earlier, String version) {
        SchemaDefinition.Type type = earlier.getDefinition().getType();
        if (type != canonical.getType()) {
            problems.add("the schema type is " + canonical.getType() + ", but that of " + version + " is " + type);
            return;
        }
        ParsedSchema old = Schemas.parse(earlier);
        budget.spend(old.heapBytes() / HEAP_BYTES_PER_UNIT);
        Compatibility level = revision.getConfig().getCompatibility();
        if (level != Compatibility.FORWARD && level != Compatibility.FORWARD_TRANSITIVE) {
            report("the new schema cannot read " + version, parsed.problemsReading(old, budget));
        }
        if (level != Compatibility.BACKWARD && level != Compatibility.BACKWARD_TRANSITIVE) {
            report(version + " cannot read the new schema", old.problemsReading(parsed, budget));
        }
    }

    private void report(String direction, List<String> found) {
        found.stream().limit(PROBLEMS_MAX).forEach(problem -> problems.add(direction + ": " + problem));
    }
}
