package io.millrace.copy.schema;

import io.millrace.client.admin.schema.SchemaAdmin;
import io.millrace.client.admin.schema.SchemaSource;
import io.millrace.client.admin.schema.SchemaVersion;
import io.millrace.client.common.MillraceException;
import io.millrace.copy.CopyException;
import io.millrace.copy.Tasks;
import io.millrace.protocol.v1.ResolvedSchema;
import io.millrace.protocol.v1.SchemaDefinition;
import io.millrace.schema.Schemas;
import io.millrace.schema.format.SchemaException;
import java.util.ArrayList;
import java.util.Collections;
import java.util.HashMap;
import java.util.HashSet;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.TreeMap;
import java.util.function.BiConsumer;

/**
 * A writer of another registry's contents, with their ids and versions. A subject is in the mode IMPORT only while it
 * changes. An import can be repeated, which also ends that mode after a crash. Not thread-safe.
 */
public final class SchemaImporter {
    private static final String MODE = "mode";
    private static final String IMPORT = "IMPORT";

    private record Key(String subject, int version) {
        Key(SchemaVersion version) {
            this(version.subject(), version.version());
        }
    }

    private final SchemaAdmin target;
    private final boolean replaceSettings;
    private final Map<Key, SchemaVersion> existing = new HashMap<>();

    /** The subjects that are in the mode IMPORT, with the mode setting to restore. */
    private final Map<String, Map<String, String>> opened = new HashMap<>();

    private RegistrySnapshot imported = new RegistrySnapshot(List.of(), Map.of(), Map.of(), 0);

    /** @param replaceSettings whether the source's settings replace those that the target has set explicitly */
    public SchemaImporter(SchemaAdmin target, boolean replaceSettings) {
        this.target = target;
        this.replaceSettings = replaceSettings;
    }

    /**
     * Adds what the target lacks, and returns the versions that were skipped because one of their references is missing.
     *
     * @throws CopyException if the target refuses a version, or before any change if an id or version conflicts
     */
    public List<SchemaVersion> run(RegistrySnapshot source) {
        return run(source, (subject, refusal) -> {
            throw refusal;
        });
    }

    /** Like {@link #run(RegistrySnapshot)}, but reports what the target refuses by subject, and continues. */
    public List<SchemaVersion> run(RegistrySnapshot source, BiConsumer<String, CopyException> refusals) {
        existing.clear();
        target.list("", true).forEach(version -> existing.put(new Key(version), version));
        checkConflicts(source);
        if (source.lastId() > 0 && source.lastId() > target.lastId()) {
            target.reserveIds(source.lastId());
        }
        List<SchemaVersion> skipped = new ArrayList<>(source.versions());
        List<SchemaVersion> ordered = takeInReferenceOrder(source, skipped);
        try {
            ordered.forEach(it -> attempt(it.subject(), refusals, () -> register(it, source.schemaOf(it))));
            Collections.reverse(ordered); // A version cannot be deleted before those that refer to it.
            ordered.stream()
                    .filter(it -> !existing.getOrDefault(new Key(it), it).deleted())
                    .forEach(it -> attempt(it.subject(), refusals, () -> copyDeletion(it)));
        } finally {
            opened.forEach((subject, mode) -> target.alterSettings(subject, mode, List.of(MODE), true));
            opened.clear();
        }
        // The registry's settings come last, because its mode can forbid changes.
        new TreeMap<>(source.settings())
                .descendingMap()
                .forEach((subject, settings) -> attempt(subject, refusals, () -> configure(subject, settings)));
        imported = source;
        return skipped;
    }

    private static void attempt(String subject, BiConsumer<String, CopyException> refusals, Runnable change) {
        try {
            change.run();
        } catch (CopyException e) {
            refusals.accept(subject, e);
        } catch (MillraceException e) {
            if (Tasks.isOutage(e)) {
                throw e;
            }
            refusals.accept(
                    subject, new CopyException("cannot configure subject '" + subject + "': " + e.getMessage()));
        }
    }

    public static String describeSkipped(SchemaVersion version) {
        return name(version) + " is not imported, because a version that it refers to is missing";
    }

    private void checkConflicts(RegistrySnapshot source) {
        Set<Integer> unchecked = new HashSet<>();
        existing.values().forEach(version -> unchecked.add(version.id()));
        for (SchemaVersion version : source.versions()) {
            int id = version.id();
            int idInTarget = existing.getOrDefault(new Key(version), version).id();
            if (idInTarget != id) {
                throw refused(version, "the target has this version with id " + idInTarget);
            } else if (unchecked.remove(id) && !hasSchema(id, source.schemaOf(version))) {
                throw refused(version, "the target has another schema with this id");
            }
        }
    }

    private boolean hasSchema(int id, SchemaSource wanted) {
        if (wanted.equals(imported.schemas().get(id))) {
            return true;
        }
        SchemaAdmin.Resolved found = target.schema(id);
        if (found.source().type() != wanted.type()
                || !Set.copyOf(found.source().references()).equals(Set.copyOf(wanted.references()))) {
            return false;
        }
        // Registries format the same schema differently.
        var resolved = new SchemaAdmin.Resolved(wanted, found.dependencies());
        return found.equals(resolved) || normalText(found).equals(normalText(resolved));
    }

    private static String normalText(SchemaAdmin.Resolved schema) {
        try {
            return Schemas.parse(toMessage(schema)).canonicalText(true);
        } catch (SchemaException e) {
            throw new CopyException(String.valueOf(e.getMessage()));
        }
    }

    /** Converts a schema for {@link Schemas#parse}. */
    public static ResolvedSchema toMessage(SchemaAdmin.Resolved resolved) {
        var message = ResolvedSchema.newBuilder();
        message.getDefinitionBuilder()
                .setType(SchemaDefinition.Type.valueOf(resolved.source().type().name()))
                .setText(resolved.source().text());
        for (var reference : resolved.source().references()) {
            message.getDefinitionBuilder().addReferencesBuilder().setName(reference.name());
        }
        for (var used : resolved.dependencies()) {
            message.addDependenciesBuilder().setName(used.getKey()).setText(used.getValue());
        }
        return message.build();
    }

    /**
     * Orders the versions so that each follows those that it refers to. It removes them from {@code remaining}, which
     * keeps the versions with a missing reference.
     */
    private static List<SchemaVersion> takeInReferenceOrder(RegistrySnapshot source, List<SchemaVersion> remaining) {
        Map<Key, SchemaVersion> ordered = new LinkedHashMap<>();
        do {
            for (SchemaVersion version : remaining) {
                if (source.schemaOf(version).references().stream()
                        .allMatch(used -> ordered.containsKey(new Key(used.subject(), used.version())))) {
                    ordered.put(new Key(version), version);
                }
            }
        } while (remaining.removeIf(version -> ordered.containsKey(new Key(version))));
        return new ArrayList<>(ordered.values());
    }

    private void register(SchemaVersion version, SchemaSource schema) {
        if (!existing.containsKey(new Key(version))) {
            change(version, () -> target.register(version.subject(), schema, version.id(), version.version()));
            copyDeletion(version);
        }
    }

    private void copyDeletion(SchemaVersion version) {
        if (version.deleted()) {
            change(version, () -> target.delete(version.subject(), version.version(), false));
        }
    }

    private void change(SchemaVersion version, Runnable change) {
        String subject = version.subject();
        try {
            if (!opened.containsKey(subject)) {
                String mode = target.settings(subject).configured().getOrDefault(MODE, IMPORT);
                target.alterSettings(subject, Map.of(MODE, IMPORT), List.of(), true);
                opened.put(subject, mode.equals(IMPORT) ? Map.of() : Map.of(MODE, mode));
            }
            change.run();
        } catch (MillraceException e) {
            throw e.isRetriable() ? e : refused(version, String.valueOf(e.getMessage()));
        }
    }

    private void configure(String subject, Map<String, String> settings) {
        if (settings.equals(imported.settings().get(subject))) {
            return;
        }
        Map<String, String> current = target.settings(subject).configured();
        Map<String, String> wanted = new HashMap<>(current);
        wanted.keySet().removeIf(name -> replaceSettings && !name.equals(MODE));
        settings.forEach(wanted::putIfAbsent);
        if (!subject.isEmpty() && IMPORT.equals(wanted.get(MODE))) {
            wanted.compute(MODE, (name, interrupted) -> settings.get(MODE));
        }
        if (!wanted.equals(current)) {
            target.alterSettings(subject, wanted, List.of("compatibility", MODE), true);
        }
    }

    private static CopyException refused(SchemaVersion version, String problem) {
        return new CopyException("cannot import " + name(version) + ": " + problem);
    }

    private static String name(SchemaVersion version) {
        return version.subject() + " version " + version.version() + " (id " + version.id() + ")";
    }
}
