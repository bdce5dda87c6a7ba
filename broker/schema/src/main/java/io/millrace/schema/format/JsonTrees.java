package io.millrace.schema.format;

import com.fasterxml.jackson.core.JsonFactory;
import com.fasterxml.jackson.core.JsonProcessingException;
import com.fasterxml.jackson.core.StreamReadConstraints;
import com.fasterxml.jackson.core.json.JsonReadFeature;
import com.fasterxml.jackson.databind.DeserializationFeature;
import com.fasterxml.jackson.databind.JsonNode;
import com.fasterxml.jackson.databind.ObjectMapper;
import com.fasterxml.jackson.databind.ObjectReader;
import com.fasterxml.jackson.databind.cfg.JsonNodeFeature;
import com.fasterxml.jackson.databind.json.JsonMapper;

/** The parser of untrusted JSON. Numbers are exact, and their digits and exponents are limited. */
public final class JsonTrees {
    /** The limit on the decimal exponent of a number. It includes all doubles. */
    public static final int SCALE_MAX = 400;

    private static final ObjectMapper MAPPER = JsonMapper.builder(JsonFactory.builder()
                    .disable(JsonFactory.Feature.CANONICALIZE_FIELD_NAMES)
                    .streamReadConstraints(StreamReadConstraints.builder()
                            .maxNestingDepth(2 * Budget.DEPTH_MAX)
                            .maxNumberLength(SCALE_MAX)
                            .maxTokenCount(1_000_000)
                            .build())
                    .build())
            .enable(DeserializationFeature.USE_BIG_DECIMAL_FOR_FLOATS, DeserializationFeature.FAIL_ON_TRAILING_TOKENS)
            .disable(JsonNodeFeature.STRIP_TRAILING_BIGDECIMAL_ZEROES)
            .build();
    private static final ObjectReader SCHEMAS = MAPPER.reader().with(JsonReadFeature.ALLOW_JAVA_COMMENTS);
    private static final ObjectReader VALUES =
            MAPPER.reader().with(DeserializationFeature.FAIL_ON_READING_DUP_TREE_KEY);

    private JsonTrees() {}

    /** Parses a schema, which can have comments. */
    public static JsonNode readSchema(String text) {
        return read(SCHEMAS, text);
    }

    /** Parses a value. A duplicate key is an error, because consumers would disagree on its meaning. */
    public static JsonNode readValue(String text) {
        return read(VALUES, text);
    }

    /** Returns compact JSON with sorted keys. */
    public static String sorted(JsonNode node) {
        try {
            return MAPPER.writer().with(JsonNodeFeature.WRITE_PROPERTIES_SORTED).writeValueAsString(node);
        } catch (JsonProcessingException e) {
            throw new SchemaException("invalid JSON: " + e.getOriginalMessage());
        }
    }

    private static JsonNode read(ObjectReader reader, String text) {
        try {
            JsonNode node = reader.readTree(text);
            if (node.isMissingNode()) {
                throw new SchemaException("invalid JSON: the text is empty");
            }
            checkNumbers(node);
            return node;
        } catch (JsonProcessingException e) {
            throw new SchemaException("invalid JSON: " + e.getOriginalMessage());
        } catch (NumberFormatException e) {
            throw new SchemaException("invalid JSON: " + e.getMessage());
        }
    }

    private static void checkNumbers(JsonNode node) {
        if (node.isBigDecimal() && Math.abs((long) node.decimalValue().scale()) > SCALE_MAX) {
            throw new SchemaException("the exponent of " + node + " is out of range; the limit is " + SCALE_MAX);
        }
        node.forEach(JsonTrees::checkNumbers);
    }
}
