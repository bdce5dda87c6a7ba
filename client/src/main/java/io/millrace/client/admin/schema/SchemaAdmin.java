package io.millrace.client.admin.schema;

import io.millrace.client.common.MillraceException;
import java.util.List;
import java.util.Map;
import java.util.UUID;

/**
 * A client of the schema registry, without a cache. Thread-safe. The methods block, and throw a
 * {@link MillraceException} on failure. For SCHEMA_ERROR, the metadata {@code code} has the REST API's error code, such
 * as 40401 for an unknown subject and 409 for an incompatible schema.
 */
public interface SchemaAdmin {
    /** Selects the latest version of a subject. */
    int LATEST = -1;

    /** Selects all versions in {@link #delete}. */
    int ALL = 0;

    /**
     * A schema with everything that is needed to parse it.
     *
     * @param source the schema
     * @param dependencies the reference name and the text of each used schema, after those that it uses itself
     */
    record Resolved(SchemaSource source, List<Map.Entry<String, String>> dependencies) {}

    /**
     * The settings {@code compatibility}, {@code mode} and {@code normalize}, with the values of the REST API.
     *
     * @param configured those that were set explicitly
     * @param effective those that apply
     */
    record Settings(Map<String, String> configured, Map<String, String> effective) {}

    /**
     * Adds a version, unless the subject already has this schema.
     *
     * @param subject the subject, usually TOPIC-value or TOPIC-key
     * @param schema the schema
     * @return the new or existing version
     */
    SchemaVersion register(String subject, SchemaSource schema);

    /**
     * Adds a version from another registry. The subject's mode must be IMPORT.
     *
     * @param subject the subject
     * @param schema the schema
     * @param id the schema's id
     * @param version the version
     * @return the new or existing version
     */
    SchemaVersion register(String subject, SchemaSource schema, int id, int version);

    /**
     * Tests a schema against the subject's compatibility level, without registering it.
     *
     * @param subject the subject
     * @param schema the new schema
     * @return the incompatibilities, or an empty list
     */
    List<String> check(String subject, SchemaSource schema);

    /**
     * Returns the schema with an id.
     *
     * @param id the id
     * @return the schema
     */
    Resolved schema(int id);

    /**
     * Returns the schema with a GUID, which some serializers write to a header.
     *
     * @param guid the GUID
     * @return the schema
     */
    Resolved schema(UUID guid);

    /**
     * Returns a version that is not deleted.
     *
     * @param subject the subject
     * @param version the version, or {@link #LATEST}
     * @return the version
     */
    SchemaVersion version(String subject, int version);

    /**
     * Lists the versions that the caller may describe.
     *
     * @param subject a subject, or an empty string for all
     * @param includeDeleted whether to include soft-deleted versions
     * @return the versions, ordered by subject and version
     */
    List<SchemaVersion> list(String subject, boolean includeDeleted);

    /**
     * Deletes versions. The schema of a soft-deleted version can still be read by its id.
     *
     * @param subject the subject
     * @param version a version, {@link #LATEST} or {@link #ALL}
     * @param permanent whether to remove versions that are already soft-deleted
     * @return the deleted versions
     */
    List<Integer> delete(String subject, int version, boolean permanent);

    /**
     * Returns settings.
     *
     * @param subject a subject, or an empty string for the registry
     * @return the settings
     */
    Settings settings(String subject);

    /**
     * Changes settings.
     *
     * @param subject a subject, or an empty string for the registry
     * @param settings the new values
     * @param reset what to remove first: {@code mode}, or {@code compatibility}, which includes {@code normalize}
     * @param force whether to allow the mode IMPORT although versions exist
     * @return the new settings
     * @throws IllegalArgumentException if a name or value is unknown
     */
    Settings alterSettings(String subject, Map<String, String> settings, List<String> reset, boolean force);

    /**
     * Returns the highest id that was ever assigned or reserved.
     *
     * @return the id, or 0
     */
    int lastId();

    /**
     * Makes new schemas get higher ids than this one. Imports can still use the reserved ids.
     *
     * @param lastId the highest id to reserve
     */
    void reserveIds(int lastId);
}
