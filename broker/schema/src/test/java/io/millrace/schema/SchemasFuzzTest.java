package io.millrace.schema;

import static org.assertj.core.api.Assertions.assertThat;

import com.code_intelligence.jazzer.junit.FuzzTest;
import io.millrace.protocol.Bytes;
import io.millrace.protocol.v1.SchemaDefinition;
import io.millrace.schema.format.Budget;
import io.millrace.schema.format.JsonTrees;
import io.millrace.schema.format.ParsedSchema;
import io.millrace.schema.format.SchemaException;
import java.nio.charset.StandardCharsets;
import java.util.List;
import java.util.Optional;
import java.util.function.Supplier;
import org.junit.jupiter.api.Tag;

/** Fuzz targets for Avro and JSON Schema. The only allowed failure is a {@link SchemaException}. */
@Tag("slow")
class SchemasFuzzTest {
    private static final ParsedSchema ORDER = SchemaFixtures.parse(SchemaDefinition.Type.AVRO, AvroSchemaTest.ORDER);

    @FuzzTest(maxDuration = "30s")
    void avroPayload(byte[] data) {
        attempt(() -> ORDER.toJson(Bytes.wrap(data), Budget.forPayload(data.length)))
                .ifPresent(json -> {
                    ORDER.validate(Bytes.wrap(data), Budget.forPayload(data.length));
                    JsonTrees.readSchema(json);
                });
    }

    @FuzzTest(maxDuration = "30s")
    void avroSchema(byte[] data) {
        exercise(SchemaDefinition.Type.AVRO, data);
    }

    @FuzzTest(maxDuration = "30s")
    void jsonSchema(byte[] data) {
        exercise(SchemaDefinition.Type.JSON, data);
    }

    /** The first line is a schema. Each other line is tried as a value and as a writer's schema. */
    private static void exercise(SchemaDefinition.Type type, byte[] data) {
        List<String> lines = List.of(new String(data, StandardCharsets.UTF_8).split("\n", 4));
        attempt(() -> SchemaFixtures.parse(type, lines.get(0))).ifPresent(schema -> {
            String canonical = schema.canonicalText(true);
            if (!canonical.contains("'")) {
                assertThat(SchemaFixtures.parse(type, canonical).canonicalText(true))
                        .isEqualTo(canonical);
            }
            for (String line : lines.subList(1, lines.size())) {
                attempt(() -> schema.fromJson(line, ""))
                        .ifPresent(payload -> schema.validate(Bytes.wrap(payload), Budget.forCompatibility()));
                attempt(() -> schema.problemsReading(SchemaFixtures.parse(type, line), Budget.forPayload(0)))
                        .ifPresent(problems -> assertThat(problems).doesNotContain(""));
            }
        });
    }

    private static <T> Optional<T> attempt(Supplier<T> action) {
        try {
            return Optional.of(action.get());
        } catch (SchemaException e) {
            return Optional.empty();
        }
    }
}
