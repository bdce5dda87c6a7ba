package io.millrace.copy.schema;

import io.millrace.client.admin.schema.SchemaAdmin;
import io.millrace.client.admin.schema.SchemaSource;
import io.millrace.client.admin.schema.SchemaVersion;
import io.millrace.client.common.ErrorCode;
import io.millrace.client.common.MillraceException;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.TreeMap;
import org.jspecify.annotations.Nullable;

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
    /** Reads a registry. It omits the versions whose schemas are deleted permanently during the call. */
    public static RegistrySnapshot read(SchemaAdmin registry) {
        List<SchemaVersion> listed = registry.list("", true);
        var snapshot = new RegistrySnapshot(new ArrayList<>(), new TreeMap<>(), new TreeMap<>(), registry.lastId());
        snapshot.settings.put("", registry.settings("").configured());
        for (SchemaVersion version : listed) {
            if (snapshot.schemas.computeIfAbsent(version.id(), id -> find(registry, id)) != null) {
                snapshot.versions.add(version);
                snapshot.settings.computeIfAbsent(
                        version.subject(), name -> registry.settings(name).configured());
            }
        }
        return snapshot;
    }

    private static @Nullable SchemaSource find(SchemaAdmin registry, int id) {
        try {
            return registry.schema(id).source();
        } catch (MillraceException e) {
            if (e.errorCode() != ErrorCode.SCHEMA_ERROR) {
                throw e;
            }
            return null;
        }
    }

    SchemaSource schemaOf(SchemaVersion version) {
        return Objects.requireNonNull(schemas.get(version.id()));
    }
}
