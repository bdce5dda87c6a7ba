package io.millrace.schema.avro;

import io.millrace.protocol.Bytes;
import io.millrace.protocol.v1.ResolvedSchema;
import io.millrace.schema.format.Budget;
import io.millrace.schema.format.JsonTrees;
import io.millrace.schema.format.ParsedSchema;
import io.millrace.schema.format.SchemaException;
import java.util.List;
import org.apache.avro.Schema;

/** An Avro schema. It uses the named types of its dependencies by their full names. */
public final class AvroSchema implements ParsedSchema {

    private final ResolvedSchema source;
    private final List<Schema> imported;
    private final Schema schema;

    private AvroSchema(ResolvedSchema source, String text) {
        this.source = source;
        var names = new NamedTypes();

        try {
            source.getDependenciesList().stream()
                    .map(ResolvedSchema.Dependency::getText)
                    .distinct()
                    .forEachOrdered(names::parse);
            imported = List.copyOf(names.typesByName().values());
            schema = names.parse(text);
            AvroEncoder.checkDefaults(names.typesByName().values(), Budget.forPayload(source.getSerializedSize()));
        } catch (RuntimeException e) {
            throw new SchemaException("invalid Avro schema: " + e.getMessage());
        }
    }

    public static AvroSchema parse(ResolvedSchema source) {
        return new AvroSchema(source, source.getDefinition().getText());
    }

    /** Returns the form in which Java serializers send a schema. */
    @Override
    @SuppressWarnings("deprecation") // No other method prints references as names.
    public String canonicalText(boolean normalize) {
        String text = schema.toString(imported, false);
        return normalize
                ? new AvroSchema(source, JsonTrees.sorted(JsonTrees.readSchema(text))).canonicalText(false)
                : text;
    }

    @Override
    public List<String> problemsReading(ParsedSchema writer, Budget budget) {
        return writer instanceof AvroSchema other
                ? new AvroCompatibility(budget).problems(schema, other.schema)
                : List.of("the schema type differs: an Avro schema reads only Avro records");
    }

    @Override
    public void validate(Bytes payload, Budget budget) {
        new AvroDecoder(payload, budget, null).decode(schema);
    }

    @Override
    public String toJson(Bytes payload, Budget budget) {
        var json = new StringBuilder();
        new AvroDecoder(payload, budget, json).decode(schema);
        return json.toString();
    }

    @Override
    public byte[] fromJson(String json, String messageName) {
        var budget = Budget.forPayload(json.length() + source.getSerializedSize());
        return new AvroEncoder(budget).encode(schema, JsonTrees.readValue(json));
    }

    @Override
    public long heapBytes() {
        return ParsedSchema.treeBytes(source);
    }
}
