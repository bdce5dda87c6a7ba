package io.millrace.schema;

import io.millrace.protocol.v1.ResolvedSchema;
import io.millrace.protocol.v1.SchemaDefinition;
import io.millrace.schema.format.Budget;
import io.millrace.schema.format.ParsedSchema;
import java.util.Random;
import java.util.stream.Collectors;
import java.util.stream.IntStream;

/** Builders of schemas from JSON that has single quotes. */
final class SchemaFixtures {
    private SchemaFixtures() {}

    static String json(String text) {
        return text.replace('\'', '"');
    }

    /** The dependencies are named 0.json, 1.json and so on. */
    static ParsedSchema parse(SchemaDefinition.Type type, String text, String... dependencies) {
        var schema = ResolvedSchema.newBuilder()
                .setDefinition(SchemaDefinition.newBuilder().setType(type).setText(json(text)));
        for (int i = 0; i < dependencies.length; i++) {
            schema.addDependenciesBuilder().setName(i + ".json").setText(json(dependencies[i]));
        }
        return Schemas.parse(schema.build());
    }

    static String problems(ParsedSchema reader, ParsedSchema writer) {
        return String.join("\n", reader.problemsReading(writer, Budget.forCompatibility()));
    }

    /** Joins copies of a template, with their number from 1 for THIS and the previous number for PREVIOUS. */
    static String repeat(int count, String template) {
        return IntStream.range(0, count)
                .mapToObj(
                        i -> template.replace("THIS", Integer.toString(i + 1)).replace("PREVIOUS", Integer.toString(i)))
                .collect(Collectors.joining(","));
    }

    static String pick(Random random, String... choices) {
        return choices[random.nextInt(choices.length)];
    }
}
