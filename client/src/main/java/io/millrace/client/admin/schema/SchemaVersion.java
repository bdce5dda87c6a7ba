package io.millrace.client.admin.schema;

/**
 * A version of a subject. Immutable.
 *
 * @param subject the subject
 * @param version the version, from 1
 * @param id the schema's id, which records carry
 * @param type the schema's language
 * @param deleted whether the version is soft-deleted
 */
public record SchemaVersion(String subject, int version, int id, SchemaSource.Type type, boolean deleted) {}
