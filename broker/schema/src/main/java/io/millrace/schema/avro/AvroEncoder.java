package io.millrace.schema.avro;

import com.fasterxml.jackson.databind.JsonNode;
import io.millrace.protocol.Base64Text;
import io.millrace.schema.format.Budget;
import io.millrace.schema.format.JsonTrees;
import io.millrace.schema.format.SchemaException;
import java.math.BigDecimal;
import java.math.RoundingMode;
import java.nio.ByteBuffer;
import java.nio.charset.StandardCharsets;
import java.util.Arrays;
import java.util.List;
import java.util.Map;
import java.util.Set;
import org.apache.avro.LogicalTypes;
import org.apache.avro.Schema;
import org.apache.avro.io.BinaryData;
import org.apache.avro.util.internal.Accessor;

/** A converter of plain JSON to one Avro payload. A union takes the first branch that accepts the value. */
final class AvroEncoder {
    private static final Set<String> NOT_FINITE = Set.of("NaN", "Infinity", "-Infinity");

    /** The location of a value. A default has the specification's format, in which bytes are ISO 8859-1 text. */
    private record Location(String path, int depth, boolean inDefault) {
        Location child(String name, boolean isDefault) {
            return new Location(path.isEmpty() ? name : path + "." + name, depth + 1, inDefault || isDefault);
        }
    }

    private final Budget budget;
    private byte[] output = new byte[256];
    private int size;

    AvroEncoder(Budget budget) {
        this.budget = budget;
    }

    /** Throws if the defaults expand beyond the budget. */
    static void checkDefaults(Iterable<Schema> types, Budget budget) {
        for (Schema type : types) {
            for (Schema.Field field :
                    type.getType() == Schema.Type.RECORD ? type.getFields() : List.<Schema.Field>of()) {
                var _ = hasValidDefault(field, budget);
            }
        }
    }

    /** An invalid default counts as none, because existing registries hold many. */
    static boolean hasValidDefault(Schema.Field field, Budget budget) {
        try {
            if (field.hasDefaultValue()) {
                new AvroEncoder(budget).value(field.schema(), Accessor.defaultValue(field), new Location("", 0, true));
            }
            return field.hasDefaultValue();
        } catch (SchemaException e) {
            budget.spend(1); // Throws if the budget was the cause.
            return false;
        }
    }

    byte[] encode(Schema schema, JsonNode value) {
        var root = new Location("", 0, false);
        if (schema.getType() == Schema.Type.BYTES) {
            return bytes(schema, value, root); // Confluent's serializers omit the length.
        }
        value(schema, value, root);
        return Arrays.copyOf(output, size);
    }

    private void value(Schema schema, JsonNode value, Location at) {
        budget.spend(10L + at.path().length() / 4);
        Budget.checkDepth(at.depth());
        if (!hasType(schema, value)) {
            throw invalid(at, "expected " + schema.getName());
        }
        switch (schema.getType()) {
            case NULL -> {}
            case BOOLEAN -> littleEndian(value.booleanValue() ? 1 : 0, 1);
            case INT, LONG -> varint(value.longValue());
            case FLOAT -> littleEndian(Float.floatToIntBits(Float.parseFloat(value.asText())), Float.BYTES);
            case DOUBLE -> littleEndian(Double.doubleToLongBits(Double.parseDouble(value.asText())), Double.BYTES);
            case STRING -> withLength(value.textValue().getBytes(StandardCharsets.UTF_8));
            case BYTES -> withLength(bytes(schema, value, at));
            case FIXED -> {
                byte[] bytes = bytes(schema, value, at);
                if (bytes.length != schema.getFixedSize()) {
                    throw invalid(at, "expected " + schema.getFixedSize() + " bytes, but found " + bytes.length);
                }
                write(bytes, bytes.length);
            }
            case ENUM -> varint(schema.getEnumOrdinal(value.textValue()));
            case UNION -> union(schema, value, at);
            case RECORD -> fields(schema, value, at);
            case ARRAY, MAP -> block(schema, value, at);
        }
    }

    private static boolean hasType(Schema schema, JsonNode value) {
        return switch (schema.getType()) {
            case NULL -> value.isNull();
            case BOOLEAN -> value.isBoolean();
            case INT -> value.isIntegralNumber() && value.canConvertToInt();
            case LONG -> value.isIntegralNumber() && value.canConvertToLong();
            case FLOAT, DOUBLE -> value.isNumber() || NOT_FINITE.contains(value.asText());
            case STRING -> value.isTextual();
            case BYTES, FIXED -> value.isTextual() || (value.isNumber() && schema.getLogicalType() != null);
            case ENUM -> value.isTextual() && schema.hasEnumSymbol(value.textValue());
            case ARRAY -> value.isArray();
            case MAP, RECORD -> value.isObject();
            case UNION -> true;
        };
    }

    private void union(Schema union, JsonNode value, Location at) {
        int start = size;
        SchemaException failure = null;
        for (int i = 0; i < union.getTypes().size(); i++) {
            budget.spend(2);
            if (hasType(union.getTypes().get(i), value)) {
                try {
                    varint(i);
                    value(union.getTypes().get(i), value, at);
                    return;
                } catch (SchemaException e) {
                    failure = e;
                    size = start;
                }
            }
        }
        throw failure != null ? failure : invalid(at, "expected " + union.getName());
    }

    private void fields(Schema schema, JsonNode value, Location at) {
        budget.spend(value.size());
        for (Map.Entry<String, JsonNode> given : value.properties()) {
            if (schema.getField(given.getKey()) == null && !at.inDefault()) {
                throw invalid(at.child(given.getKey(), false), schema.getName() + " has no such field");
            }
        }
        for (Schema.Field field : schema.getFields()) {
            JsonNode given = value.get(field.name());
            if (given == null && !field.hasDefaultValue()) {
                throw invalid(at.child(field.name(), false), "it is missing and has no default");
            }
            value(
                    field.schema(),
                    given == null ? Accessor.defaultValue(field) : given,
                    at.child(field.name(), given == null));
        }
    }

    private void block(Schema schema, JsonNode value, Location at) {
        if (!value.isEmpty()) {
            varint(value.size());
        }
        for (int i = 0; value.isArray() && i < value.size(); i++) {
            value(schema.getElementType(), value.get(i), at.child(Integer.toString(i), false));
        }
        for (Map.Entry<String, JsonNode> entry : value.properties()) {
            withLength(entry.getKey().getBytes(StandardCharsets.UTF_8));
            value(schema.getValueType(), entry.getValue(), at.child(entry.getKey(), false));
        }
        varint(0);
    }

    private byte[] bytes(Schema schema, JsonNode value, Location at) {
        budget.spend(value.asText().length());
        if (!at.inDefault() && schema.getLogicalType() instanceof LogicalTypes.Decimal type) {
            return decimal(type, schema.getType() == Schema.Type.FIXED ? schema.getFixedSize() : 0, value, at);
        }
        if (!value.isTextual()) {
            throw invalid(at, "expected a string");
        }
        try {
            String text = value.textValue();
            return at.inDefault() ? text.getBytes(StandardCharsets.ISO_8859_1) : Base64Text.decode(text);
        } catch (IllegalArgumentException e) {
            throw invalid(at, "expected base64");
        }
    }

    private byte[] decimal(LogicalTypes.Decimal type, int fixedSize, JsonNode value, Location at) {
        if (type.getScale() > JsonTrees.SCALE_MAX || fixedSize > AvroDecoder.DECIMAL_BYTES_MAX) {
            throw invalid(at, "the scale or size of the decimal type is too large");
        }
        BigDecimal scaled = value.decimalValue().setScale(type.getScale(), RoundingMode.DOWN);
        if (!value.isNumber()
                || scaled.compareTo(value.decimalValue()) != 0
                || scaled.precision() > type.getPrecision()) {
            throw invalid(
                    at, "expected a number with precision " + type.getPrecision() + " and scale " + type.getScale());
        }
        byte[] digits = scaled.unscaledValue().toByteArray();
        byte[] padded = new byte[Math.max(fixedSize, digits.length)];
        Arrays.fill(padded, (byte) (scaled.signum() < 0 ? -1 : 0));
        System.arraycopy(digits, 0, padded, padded.length - digits.length, digits.length);
        return padded;
    }

    private void varint(long value) {
        byte[] bytes = new byte[10];
        write(bytes, BinaryData.encodeLong(value, bytes, 0));
    }

    private void littleEndian(long bits, int length) {
        write(ByteBuffer.allocate(Long.BYTES).putLong(Long.reverseBytes(bits)).array(), length);
    }

    private void withLength(byte[] bytes) {
        varint(bytes.length);
        write(bytes, bytes.length);
    }

    private void write(byte[] bytes, int length) {
        budget.spend(length);
        if (size + length > output.length) {
            output = Arrays.copyOf(output, 2 * size + length);
        }
        System.arraycopy(bytes, 0, output, size, length);
        size += length;
    }

    private SchemaException invalid(Location at, String problem) {
        budget.spend(100L + at.path().length() + problem.length());
        String subject = at.inDefault() ? "the default of field " : "field ";
        return new SchemaException(at.path().isEmpty() ? problem : subject + at.path() + ": " + problem);
    }
}
