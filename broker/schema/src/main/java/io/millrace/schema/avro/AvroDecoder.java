package io.millrace.schema.avro;

import com.fasterxml.jackson.core.io.JsonStringEncoder;
import com.google.protobuf.UnsafeByteOperations;
import io.millrace.protocol.Bytes;
import io.millrace.schema.format.Budget;
import io.millrace.schema.format.SchemaException;
import java.math.BigDecimal;
import java.math.BigInteger;
import java.nio.ByteBuffer;
import java.nio.ByteOrder;
import java.nio.charset.StandardCharsets;
import java.util.Arrays;
import java.util.Base64;
import java.util.List;
import org.apache.avro.LogicalTypes;
import org.apache.avro.Schema;
import org.jspecify.annotations.Nullable;

/**
 * A single pass over an untrusted Avro payload that validates it and can print it as JSON. Unlike Avro's readers, it
 * allocates nothing by a declared length and loads no class that a schema names.
 */
final class AvroDecoder {
    /** Longer decimals are errors, because printing them takes more than linear time. */
    static final int DECIMAL_BYTES_MAX = 512;

    private final byte[] data;
    private final int end;
    private final Budget budget;
    private final @Nullable StringBuilder json;
    private int position;
    private String field = "";

    AvroDecoder(Bytes payload, Budget budget, @Nullable StringBuilder json) {
        this.data = payload.unsafeArray();
        this.position = payload.unsafeOffset();
        this.end = position + payload.size();
        this.budget = budget;
        this.json = json;
    }

    void decode(Schema schema) {
        budget.spend(end - position);
        if (schema.getType() == Schema.Type.BYTES) {
            bytes(schema, end - position); // Confluent's serializers omit the length.
        } else {
            value(schema, 0);
        }
        require(position == end, "there are bytes after the value");
    }

    private void value(Schema schema, int depth) {
        budget.spend(2);
        Budget.checkDepth(depth);
        switch (schema.getType()) {
            case NULL -> print("null");
            case BOOLEAN -> {
                byte value = data[skip(1)];
                require(value == 0 || value == 1, "a boolean must be 0 or 1");
                print(value == 1 ? "true" : "false");
            }
            case INT, LONG -> {
                long value = varint(schema.getType() == Schema.Type.INT ? Integer.SIZE : Long.SIZE);
                if (json != null) {
                    print(Long.toString(value));
                }
            }
            case FLOAT -> floatingPoint(Float.BYTES);
            case DOUBLE -> floatingPoint(Double.BYTES);
            case STRING -> string();
            case BYTES -> bytes(schema, varint(Long.SIZE));
            case FIXED -> bytes(schema, schema.getFixedSize());
            case ENUM -> quote(select(schema.getEnumSymbols()));
            case UNION -> value(select(schema.getTypes()), depth);
            case ARRAY -> blocks(schema.getElementType(), false, depth + 1);
            case MAP -> blocks(schema.getValueType(), true, depth + 1);
            case RECORD -> fields(schema.getFields(), depth + 1);
        }
    }

    private void fields(List<Schema.Field> fields, int depth) {
        String outer = field;
        print("{");
        for (int i = 0; i < fields.size(); i++) {
            field = fields.get(i).name();
            print(i == 0 ? "" : ",");
            quote(field);
            print(":");
            value(fields.get(i).schema(), depth);
        }
        print("}");
        field = outer;
    }

    private void blocks(Schema element, boolean map, int depth) {
        print(map ? "{" : "[");
        String separator = "";
        for (long count = varint(Long.SIZE); count != 0; count = varint(Long.SIZE)) {
            require(count != Long.MIN_VALUE, "a block count is out of range");
            long size = count < 0 ? varint(Long.SIZE) : 0;
            int start = position;
            for (long left = Math.abs(count); left > 0; left--) {
                print(separator);
                separator = ",";
                if (map) {
                    string();
                    print(":");
                }
                value(element, depth);
            }
            require(count > 0 || size == position - start, "a block declares a wrong size");
        }
        print(map ? "}" : "]");
    }

    private void floatingPoint(int size) {
        int start = skip(size);
        if (json != null) {
            ByteBuffer bits = ByteBuffer.wrap(data, start, size).order(ByteOrder.LITTLE_ENDIAN);
            String text = size == Float.BYTES ? Float.toString(bits.getFloat()) : Double.toString(bits.getDouble());
            print(text.equals("NaN") || text.endsWith("Infinity") ? "\"" + text + "\"" : text);
        }
    }

    private void string() {
        int start = skip(varint(Long.SIZE));
        require(UnsafeByteOperations.unsafeWrap(data, start, position - start).isValidUtf8(), "a string is not UTF-8");
        if (json != null) {
            quote(new String(data, start, position - start, StandardCharsets.UTF_8));
        }
    }

    private void bytes(Schema schema, long size) {
        int start = skip(size);
        if (schema.getLogicalType() instanceof LogicalTypes.Decimal decimal) {
            require(size <= DECIMAL_BYTES_MAX, "a decimal has more than " + DECIMAL_BYTES_MAX + " bytes");
            if (json != null) {
                BigInteger unscaled = size == 0 ? BigInteger.ZERO : new BigInteger(data, start, (int) size);
                print(new BigDecimal(unscaled, decimal.getScale()).toString());
            }
        } else if (json != null) {
            quote(Base64.getEncoder().encodeToString(Arrays.copyOfRange(data, start, position)));
        }
    }

    private <T> T select(List<T> choices) {
        long index = varint(Integer.SIZE);
        require(index >= 0 && index < choices.size(), "the index of a union branch or enum symbol is out of range");
        return choices.get((int) index);
    }

    private long varint(int bits) {
        long zigzag = 0;
        for (int shift = 0; ; shift += 7) {
            int next = data[skip(1)];
            require(bits - shift > 7 || next >>> (bits - shift) == 0, "an integer is out of range");
            zigzag |= (next & 0x7FL) << shift;
            if (next >= 0) {
                return (zigzag >>> 1) ^ -(zigzag & 1);
            }
        }
    }

    /** Returns the position of the skipped bytes. */
    private int skip(long size) {
        require(size >= 0 && size <= end - position, "the payload is truncated or declares a wrong length");
        position += (int) size;
        return position - (int) size;
    }

    private void print(String text) {
        if (json != null) {
            budget.spend(text.length());
            json.append(text);
        }
    }

    private void quote(String text) {
        if (json != null) {
            int start = json.length();
            JsonStringEncoder.getInstance().quoteAsString(text, json.append("\""));
            budget.spend(json.append("\"").length() - start);
        }
    }

    private void require(boolean condition, String problem) {
        if (!condition) {
            throw new SchemaException(field.isEmpty() ? problem : "field " + field + ": " + problem);
        }
    }
}
