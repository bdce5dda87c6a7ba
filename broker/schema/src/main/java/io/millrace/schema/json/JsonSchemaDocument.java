package io.millrace.schema.json;

import com.fasterxml.jackson.databind.JsonNode;
import com.google.protobuf.UnsafeByteOperations;
import io.millrace.protocol.Bytes;
import io.millrace.protocol.v1.ResolvedSchema;
import io.millrace.schema.format.Budget;
import io.millrace.schema.format.JsonTrees;
import io.millrace.schema.format.ParsedSchema;
import io.millrace.schema.format.SchemaException;
import java.nio.charset.StandardCharsets;
import java.util.List;

/** A JSON Schema. Without {@code $schema}, it is of draft 7. Validation ignores {@code format}, as all drafts allow. */
public final class JsonSchemaDocument implements ParsedSchema {
    private final Subschema root;
    private final long heapBytes;

    JsonSchemaDocument(Subschema root, long heapBytes) {
        this.root = root;
        this.heapBytes = heapBytes;
    }

    public static JsonSchemaDocument parse(ResolvedSchema source) {
        try {
            return SchemaCompiler.compile(source);
        } catch (RuntimeException e) {
            throw new SchemaException("invalid JSON Schema: " + e.getMessage());
        }
    }

    @Override
    public String canonicalText(boolean normalize) {
        return normalize ? JsonTrees.sorted(root.json()) : root.json().toString();
    }

    @Override
    public List<String> problemsReading(ParsedSchema writer, Budget budget) {
        return writer instanceof JsonSchemaDocument other
                ? new JsonCompatibility(budget).problems(root, other.root)
                : List.of("the schema type differs: a JSON Schema reads only JSON records");
    }

    @Override
    public void validate(Bytes payload, Budget budget) {
        root.validate(JsonTrees.readValue(text(payload, budget)), budget);
    }

    /** Checks only the syntax, so that readers can see a record that violates its schema. */
    @Override
    public String toJson(Bytes payload, Budget budget) {
        return JsonTrees.readValue(text(payload, budget)).toString();
    }

    @Override
    public byte[] fromJson(String json, String messageName) {
        JsonNode value = JsonTrees.readValue(json);
        root.validate(value, Budget.forPayload(json.length()));
        return value.toString().getBytes(StandardCharsets.UTF_8);
    }

    private static String text(Bytes payload, Budget budget) {
        budget.spend(2L * payload.size());
        if (!UnsafeByteOperations.unsafeWrap(payload.unsafeArray(), payload.unsafeOffset(), payload.size())
                .isValidUtf8()) {
            throw new SchemaException("invalid JSON: the payload is not UTF-8");
        }
        return payload.toUtf8();
    }

    @Override
    public long heapBytes() {
        return heapBytes;
    }
}
