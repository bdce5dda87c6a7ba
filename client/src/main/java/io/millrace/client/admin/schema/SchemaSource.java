package io.millrace.client.admin.schema;

import java.util.List;

/**
 * A schema as its author writes it. Immutable.
 *
 * @param type the language
 * @param text the schema
 * @param references the schemas that it uses directly
 */
public record SchemaSource(Type type, String text, List<Reference> references) {
    /**
     * Copies the list.
     *
     * @param type the language
     * @param text the schema
     * @param references the schemas that it uses directly
     */
    public SchemaSource {
        references = List.copyOf(references);
    }

    /** A schema language. */
    public enum Type {
        /** Apache Avro. */
        AVRO,
        /** Protocol Buffers. */
        PROTOBUF,
        /** JSON Schema. */
        JSON
    }

    /**
     * The use of one schema by another.
     *
     * @param name the Avro type, Protobuf import or JSON $ref
     * @param subject the subject of the used schema
     * @param version its version, or {@link SchemaAdmin#LATEST} in a request
     */
    public record Reference(String name, String subject, int version) {}
}
