package io.millrace.schema;

import io.millrace.protocol.v1.ResolvedSchema;
import io.millrace.schema.avro.AvroSchema;
import io.millrace.schema.format.ParsedSchema;
import io.millrace.schema.format.SchemaException;
import io.millrace.schema.json.JsonSchemaDocument;
import io.millrace.schema.protobuf.ProtobufSchema;

/** The parser for all schema languages. */
public final class Schemas {
    /** The limit on the text of one schema, in UTF-8. */
    public static final int TEXT_BYTES_MAX = 512 << 10;
    /** The limit on the texts of a schema and all its dependencies. */
    public static final int RESOLVED_BYTES_MAX = 2 << 20;
    /** The limit on the direct and indirect references of a schema. */
    public static final int DEPENDENCIES_MAX = 100;

    private Schemas() {}

    /** Parses a schema. Throws {@link SchemaException} if it is invalid or exceeds a limit. */
    public static ParsedSchema parse(ResolvedSchema schema) {
        long bytes = schema.getDefinition().getTextBytes().size();
        checkLimit(bytes, TEXT_BYTES_MAX, "bytes");
        checkLimit(schema.getDependenciesCount(), DEPENDENCIES_MAX, "direct and indirect references");
        for (ResolvedSchema.Dependency dependency : schema.getDependenciesList()) {
            bytes += dependency.getTextBytes().size();
        }
        checkLimit(bytes, RESOLVED_BYTES_MAX, "bytes, including its references");
        return switch (schema.getDefinition().getType()) {
            case AVRO -> AvroSchema.parse(schema);
            case JSON -> JsonSchemaDocument.parse(schema);
            case PROTOBUF -> ProtobufSchema.parse(schema);
            case UNRECOGNIZED -> throw new SchemaException("the schema type is unknown; use AVRO, PROTOBUF or JSON");
        };
    }

    private static void checkLimit(long value, int limit, String unit) {
        if (value > limit) {
            throw new SchemaException("the schema has " + value + " " + unit + "; the limit is " + limit);
        }
    }
}
