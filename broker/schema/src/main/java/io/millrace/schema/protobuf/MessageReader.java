package io.millrace.schema.protobuf;

import com.google.protobuf.ByteString;
import com.google.protobuf.CodedInputStream;
import com.google.protobuf.Descriptors.Descriptor;
import com.google.protobuf.Descriptors.FieldDescriptor;
import com.google.protobuf.Descriptors.FileDescriptor;
import com.google.protobuf.Descriptors.OneofDescriptor;
import com.google.protobuf.WireFormat;
import io.millrace.schema.format.Budget;
import io.millrace.schema.format.SchemaException;
import java.io.IOException;
import java.util.ArrayList;
import java.util.HashMap;
import java.util.LinkedHashSet;
import java.util.List;
import java.util.Map;
import java.util.Set;
import org.jspecify.annotations.Nullable;

/**
 * A reader of the binary encoding that charges a budget for its work and memory, which DynamicMessage cannot do. It
 * skips unknown fields and extensions, but rejects a known field with the wrong wire type.
 */
final class MessageReader {
    private static final int VALUE_COST = 2;
    private static final int KEPT_VALUE_COST = 40;

    /** A decoded message. Strings are views of the payload, and enums are numbers. */
    static final class Decoded {
        final Descriptor type;
        final Map<FieldDescriptor, List<Object>> values = new HashMap<>(2);
        private final Map<OneofDescriptor, FieldDescriptor> cases = new HashMap<>(2);

        Decoded(Descriptor type) {
            this.type = type;
        }

        /** Returns the last value of a singular field, or its default. */
        Object get(int number) {
            FieldDescriptor field = type.findFieldByNumber(number);
            List<Object> all = all(number);
            if (!all.isEmpty()) {
                return all.get(all.size() - 1);
            }
            return switch (field.getJavaType()) {
                case MESSAGE -> new Decoded(field.getMessageType());
                case STRING -> ByteString.EMPTY;
                case ENUM -> field.getEnumType().getValues().get(0).getNumber();
                default -> field.getDefaultValue();
            };
        }

        List<Object> all(int number) {
            return values.getOrDefault(type.findFieldByNumber(number), List.of());
        }

        private void add(FieldDescriptor field, Object value) {
            if (field.getRealContainingOneof() != null) {
                values.remove(cases.put(field.getRealContainingOneof(), field));
            }
            values.computeIfAbsent(field, key -> new ArrayList<>(1)).add(value);
        }
    }

    private final CodedInputStream in;
    private final Symbols symbols;
    private final Budget budget;

    MessageReader(ByteString bytes, Symbols symbols, Budget budget) {
        budget.spend(bytes.size());
        in = bytes.newCodedInput();
        in.enableAliasing(true);
        in.setRecursionLimit(Budget.DEPTH_MAX);
        this.symbols = symbols;
        this.budget = budget;
    }

    /**
     * Reads the message indexes, and returns the message that they select. They are positions in the descriptor, which
     * includes map entry types. The JavaScript serializer does not count those, so an index that selects a map entry is
     * applied to the other types.
     */
    Descriptor readType(FileDescriptor file) throws IOException {
        int count = in.readSInt32();
        Descriptor type = select(file.getMessageTypes(), count <= 0 ? count : in.readSInt32());
        for (int i = 1; i < count; i++) {
            List<Descriptor> nested = type.getNestedTypes();
            int index = in.readSInt32();
            type = select(nested, index);
            if (type.getOptions().getMapEntry()) {
                budget.spend(nested.size());
                type = select(
                        nested.stream()
                                .filter(one -> !one.getOptions().getMapEntry())
                                .toList(),
                        index);
            }
        }
        return type;
    }

    private static Descriptor select(List<Descriptor> types, int index) {
        if (index < 0 || index >= types.size()) {
            throw new SchemaException("the schema has no message with the index " + index);
        }
        return types.get(index);
    }

    /** @param out receives the values, or is null if the message is only validated */
    void read(Descriptor type, @Nullable Decoded out, int depth) throws IOException {
        Budget.checkDepth(depth);
        List<FieldDescriptor> required = symbols.requiredFields(type);
        Set<FieldDescriptor> missing = required.isEmpty() ? null : new LinkedHashSet<>(required);
        for (int tag = in.readTag(); tag != 0; tag = in.readTag()) {
            FieldDescriptor field = type.findFieldByNumber(WireFormat.getTagFieldNumber(tag));
            int wireType = WireFormat.getTagWireType(tag);
            if (field == null) {
                if (wireType == WireFormat.WIRETYPE_END_GROUP || !in.skipField(tag)) {
                    throw new SchemaException(type.getFullName() + ": unexpected end of a group");
                }
            } else if (wireType == field.getLiteType().getWireType()) {
                readValue(field, out, depth);
            } else if (wireType == WireFormat.WIRETYPE_LENGTH_DELIMITED && field.isPackable()) {
                int outer = in.pushLimit(in.readRawVarint32());
                while (!in.isAtEnd()) {
                    readValue(field, out, depth);
                }
                popLimit(field, outer);
            } else {
                throw new SchemaException(field.getFullName() + ": the wire type " + wireType
                        + " does not match the type " + ProtoPrinter.typeName(field));
            }
            if (missing != null) {
                missing.remove(field);
            }
        }
        if (missing != null && !missing.isEmpty()) {
            throw new SchemaException(missing.iterator().next().getFullName() + ": the required field is missing");
        }
    }

    private void readValue(FieldDescriptor field, @Nullable Decoded out, int depth) throws IOException {
        budget.spend(out == null ? VALUE_COST : KEPT_VALUE_COST);
        Object value = switch (field.getType()) {
            case INT32, UINT32, ENUM -> in.readInt32();
            case INT64, UINT64 -> in.readInt64();
            case SINT32 -> in.readSInt32();
            case SINT64 -> in.readSInt64();
            case FIXED32, SFIXED32 -> in.readFixed32();
            case FIXED64, SFIXED64 -> in.readFixed64();
            case FLOAT -> in.readFloat();
            case DOUBLE -> in.readDouble();
            case BOOL -> in.readBool();
            case STRING, BYTES -> in.readBytes();
            case MESSAGE, GROUP -> readNested(field, out, depth);
        };
        if (value instanceof ByteString text && field.needsUtf8Check() && !text.isValidUtf8()) {
            throw new SchemaException(field.getFullName() + ": the string is not valid UTF-8");
        }
        if (out != null && value != null) {
            out.add(field, value);
        }
    }

    private @Nullable Decoded readNested(FieldDescriptor field, @Nullable Decoded parent, int depth)
            throws IOException {
        Decoded nested = null;
        if (parent != null) {
            budget.spend(3 * KEPT_VALUE_COST);
            // The occurrences of a singular message are merged.
            nested = field.isRepeated() ? new Decoded(field.getMessageType()) : (Decoded) parent.get(field.getNumber());
        }
        int outer = in.pushLimit(in.readRawVarint32());
        read(field.getMessageType(), nested, depth + 1);
        popLimit(field, outer);
        return nested;
    }

    private void popLimit(FieldDescriptor field, int outer) {
        if (in.getBytesUntilLimit() != 0) {
            throw new SchemaException(field.getFullName() + ": the value is truncated");
        }
        in.popLimit(outer);
    }
}
