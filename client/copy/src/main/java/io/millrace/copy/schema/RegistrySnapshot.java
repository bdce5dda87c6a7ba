package io.millrace.copy.schema;

import io.millrace.client.admin.schema.SchemaAdmin;
import io.millrace.client.admin.schema.SchemaSource;
import io.millrace.client.admin.schema.SchemaVersion;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.TreeMap;

/**
 * The contents of a schema registry. Backups store it as JSON, so the names of all nested components are a format.
 *
 * @param schemas the schemas by id
 * @param settings the explicit settings by subject, and those of the registry under the empty name
 * @param lastId the highest id that was ever assigned, or 0 if it is unknown
 */
public record RegistrySnapshot(
        List<SchemaVersion> versions,
        Map<Integer, SchemaSource> schemas,
        Map<String, Map<String, String>> settings,
        int lastId) {
    public static RegistrySnapshot read(SchemaAdmin registry) {
        var snapshot =
                new RegistrySnapshot(registry.list("", true), new TreeMap<>(), new TreeMap<>(), registry.lastId());
        snapshot.settings.put("", registry.settings("").configured());
        for (SchemaVersion version : snapshot.versions) {
            snapshot.schemas.computeIfAbsent(
                    version.id(), id -> registry.schema(id).source());
            snapshot.settings.computeIfAbsent(
                    version.subject(), name -> registry.settings(name).configured());
        }
        return snapshot;
    }

    SchemaSource schemaOf(SchemaVersion version) {
        return Objects.requireNonNull(schemas.get(version.id()));
    }
}
