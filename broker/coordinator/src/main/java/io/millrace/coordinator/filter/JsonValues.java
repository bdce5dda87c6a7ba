package io.millrace.coordinator.filter;

import com.fasterxml.jackson.core.JsonFactory;
import com.fasterxml.jackson.core.JsonParser;
import com.fasterxml.jackson.core.JsonToken;
import com.fasterxml.jackson.core.StreamReadConstraints;
import com.fasterxml.jackson.core.exc.StreamConstraintsException;
import com.google.protobuf.NullValue;
import io.millrace.common.memory.HeapBudget;
import java.io.IOException;
import java.util.ArrayList;
import java.util.Collections;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import java.util.Set;
import org.jspecify.annotations.Nullable;

/** The parsing of one JSON text into CEL values, with a limit on the heap that they take. Not thread-safe. */
final class JsonValues {
    /** No text takes more than 32 bytes of heap per byte, so a record of the default maximum size always fits. */
    private static final long HEAP_BYTES_MAX = Math.max(32 << 20, HeapBudget.heapBytes() / 16);

    private static final int VALUE_BYTES = 24;
    private static final int STRING_BYTES = 40;
    private static final int HASH_MAP_BYTES = 160;

    /** Without a shared table of field names, one record cannot affect the parsing of another. */
    private static final JsonFactory JSON = JsonFactory.builder()
            .disable(JsonFactory.Feature.CANONICALIZE_FIELD_NAMES)
            .streamReadConstraints(StreamReadConstraints.builder()
                    .maxNestingDepth(64)
                    .maxStringLength(Integer.MAX_VALUE)
                    .build())
            .build();

    private static final ExpressionError NOT_JSON = ExpressionError.missing("the value is not JSON");
    private static final ExpressionError MALFORMED =
            ExpressionError.of("the value starts as a JSON object, but is not valid JSON");
    private static final ExpressionError TOO_COMPLEX =
            ExpressionError.of("the JSON value is too large, or is nested more than 64 levels deep");

    private long count;
    private long heapBytes;

    /** Returns the number of objects, arrays and scalars that were kept. */
    long count() {
        return count;
    }

    /**
     * Returns the value of a text, or an {@link ExpressionError}.
     *
     * @param wanted the top-level fields to keep, or null for all. Others are only checked.
     */
    Object parse(String text, @Nullable Set<String> wanted) {
        ExpressionError invalid = NOT_JSON;
        try (JsonParser parser = JSON.createParser(text.startsWith("\uFEFF") ? text.substring(1) : text)) {
            if (parser.nextToken() == null) {
                return invalid;
            } else if (parser.currentToken() == JsonToken.START_OBJECT) {
                invalid = MALFORMED;
            }
            Object value = read(parser, wanted);
            return parser.nextToken() == null ? value : invalid;
        } catch (StreamConstraintsException e) {
            return TOO_COMPLEX;
        } catch (IOException e) {
            return invalid;
        }
    }

    private Object read(JsonParser parser, @Nullable Set<String> wanted) throws IOException {
        count++;
        charge(VALUE_BYTES);
        return switch (parser.currentToken()) {
            case START_OBJECT -> readObject(parser, wanted);
            case START_ARRAY -> {
                List<Object> elements = new ArrayList<>();
                while (parser.nextToken() != JsonToken.END_ARRAY) {
                    elements.add(read(parser, null));
                }
                yield List.copyOf(elements);
            }
            case VALUE_NUMBER_INT -> {
                if (parser.getNumberType() == JsonParser.NumberType.BIG_INTEGER) {
                    yield parser.getDoubleValue();
                }
                yield parser.getLongValue(); // a double would round 64-bit ids
            }
            case VALUE_NUMBER_FLOAT -> parser.getDoubleValue() + 0.0; // in CEL-Java, -0.0 does not equal 0
            case VALUE_STRING -> charged(parser.getText());
            case VALUE_TRUE, VALUE_FALSE -> parser.getBooleanValue();
            default -> NullValue.NULL_VALUE;
        };
    }

    private Map<String, Object> readObject(JsonParser parser, @Nullable Set<String> wanted) throws IOException {
        Map<String, Object> fields = Collections.emptyMap();
        while (parser.nextValue() != JsonToken.END_OBJECT) {
            String name = parser.currentName();
            if (wanted != null && !wanted.contains(name)) {
                parser.skipChildren();
            } else if (fields.isEmpty()) {
                fields = Collections.singletonMap(charged(name), read(parser, null));
            } else {
                if (!(fields instanceof LinkedHashMap)) {
                    charge(HASH_MAP_BYTES);
                    fields = new LinkedHashMap<>(fields);
                }
                charge(VALUE_BYTES);
                fields.put(charged(name), read(parser, null));
            }
        }
        return fields;
    }

    private String charged(String text) throws StreamConstraintsException {
        charge(STRING_BYTES + text.length());
        return text;
    }

    private void charge(long bytes) throws StreamConstraintsException {
        heapBytes += bytes;
        if (heapBytes > HEAP_BYTES_MAX) {
            throw new StreamConstraintsException("the values take too much heap");
        }
    }
}
