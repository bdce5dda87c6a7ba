package io.millrace.schema.protobuf;

import com.google.protobuf.DescriptorProtos.FieldDescriptorProto;
import com.google.protobuf.DescriptorProtos.FileDescriptorProto;
import com.google.protobuf.Descriptors.Descriptor;
import com.google.protobuf.Descriptors.DescriptorValidationException;
import com.google.protobuf.Descriptors.EnumDescriptor;
import com.google.protobuf.Descriptors.FieldDescriptor;
import com.google.protobuf.Descriptors.FieldDescriptor.JavaType;
import com.google.protobuf.Descriptors.FileDescriptor;
import com.google.protobuf.Descriptors.GenericDescriptor;
import com.google.protobuf.Message;
import io.millrace.protocol.Base64Text;
import io.millrace.schema.format.Budget;
import io.millrace.schema.format.SchemaException;
import java.io.IOException;
import java.util.HashMap;
import java.util.HashSet;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.regex.Pattern;

/** The linker of one schema's files. It adds limits, and the language rules that protobuf-java does not check. */
final class Linker {
    static final int FIELD_NUMBER_MAX = (1 << 29) - 1;
    /** The field that holds the options which exist only as text. */
    static final String TEXT_OPTIONS = "uninterpreted_option";

    private static final int FULL_NAME_LENGTH_MAX = ProtoSource.WORD_LENGTH_MAX - 1;
    private static final int DECLARATION_COST = 200;
    private static final Pattern BASE64 = Pattern.compile("\\s*+[A-Za-z0-9+/=\\r\\n]++\\s*+");
    private static final Pattern NAME = Pattern.compile("[A-Za-z_]\\w*(\\.[A-Za-z_]\\w*)*");
    private static final Set<JavaType> MAP_KEYS =
            Set.of(JavaType.INT, JavaType.LONG, JavaType.BOOLEAN, JavaType.STRING);

    private final Map<String, FileDescriptor> files = new HashMap<>(BuiltInImports.GOOGLE);
    private final Budget budget = new Budget(30_000_000);

    void addDependency(String name, String text) {
        // Options and the JSON mapping need the library's own copy of the well-known types.
        if (!files.containsKey(name) || !BuiltInImports.isWellKnown(files.get(name))) {
            files.put(name, link(name, isDescriptor(text) ? decode(text) : draft(new ProtoSource(name, text, budget))));
        }
    }

    /** Links the schema itself. A descriptor is first converted to text, so that both forms have the same result. */
    FileDescriptor linkSchema(String text) {
        String name = "schema";
        var source = new ProtoSource(
                name, isDescriptor(text) ? ProtoPrinter.print(link(name, decode(text)), false) : text, budget);
        return link(name, new DescriptorBuilder(source, new Symbols().add(link(name, draft(source)))).build());
    }

    private static FileDescriptorProto draft(ProtoSource source) {
        return new DescriptorBuilder(source, new Symbols()).build();
    }

    private static boolean isDescriptor(String text) {
        return BASE64.matcher(text).matches();
    }

    private static FileDescriptorProto decode(String text) {
        try {
            // Stored descriptors can have line breaks and surplus padding.
            var file = FileDescriptorProto.parseFrom(Base64Text.decode(text.replaceAll("[\\s=]", "")));
            return (FileDescriptorProto)
                    withoutTextOptions(file.toBuilder().clearSourceCodeInfo().build());
        } catch (IOException | IllegalArgumentException e) {
            throw new SchemaException("the schema is neither .proto text nor a FileDescriptorProto in base64");
        }
    }

    static Message withoutTextOptions(Message message) {
        Message.Builder out = message.toBuilder();
        message.getAllFields().forEach((field, value) -> {
            if (field.getName().equals(TEXT_OPTIONS)) {
                out.clearField(field);
            } else if (value instanceof Message child) {
                out.setField(field, withoutTextOptions(child));
            } else if (value instanceof List<?> list && field.getJavaType() == JavaType.MESSAGE) {
                out.setField(
                        field,
                        list.stream()
                                .map(child -> withoutTextOptions((Message) child))
                                .toList());
            }
        });
        return out.buildPartial();
    }

    private FileDescriptor link(String name, FileDescriptorProto proto) {
        if (!List.of("", "proto2", "proto3").contains(proto.getSyntax())) {
            throw new SchemaException(ProtoSource.NO_EDITIONS);
        }
        charge(proto.toBuilder().setName(proto.getPackage()).build(), 0);
        var imports = proto.getDependencyList().stream().map(this::imported).toArray(FileDescriptor[]::new);
        try {
            FileDescriptor file =
                    FileDescriptor.buildFrom(proto.toBuilder().setName(name).build(), imports);
            for (GenericDescriptor declaration : Symbols.declarations(file)) {
                if (declaration instanceof Descriptor message) {
                    checkMessage(message);
                } else if (declaration instanceof FieldDescriptor field) {
                    checkField(field);
                } else if (declaration instanceof EnumDescriptor type) {
                    checkEnum(type);
                }
            }
            return file;
        } catch (DescriptorValidationException e) {
            throw new SchemaException(e.getProblemSymbolName() + ": " + e.getDescription());
        }
    }

    private FileDescriptor imported(String name) {
        if (!files.containsKey(name) && BuiltInImports.CONFLUENT.containsKey(name)) {
            addDependency(name, BuiltInImports.CONFLUENT.get(name));
        }
        FileDescriptor file = files.get(name);
        if (file == null) {
            throw new SchemaException("the import \"" + name + "\" is unknown; add a reference with this name");
        }
        return file;
    }

    /** Bounds the cost of linking, which builds the full name of each declaration and parses default values. */
    private void charge(Message declaration, int scopeLength) {
        FieldDescriptor nameField = declaration.getDescriptorForType().findFieldByName("name");
        String name = nameField == null ? "" : declaration.getField(nameField).toString();
        int length = scopeLength + name.length();
        checkNameLength(length);
        budget.spend(DECLARATION_COST + (long) length * files.size() / 8);
        if (!name.isEmpty() && !NAME.matcher(name).matches()) {
            throw new SchemaException("\"" + name + "\" is not a valid name");
        }
        if (declaration instanceof FieldDescriptorProto field) {
            long digits = field.getDefaultValue().length();
            budget.spend(digits * digits / 256);
        }
        declaration.getAllFields().forEach((field, value) -> {
            if (value instanceof List<?> children && field.getJavaType() == JavaType.MESSAGE) {
                children.forEach(child -> charge((Message) child, length + 1));
            }
        });
    }

    static void checkNameLength(int length) {
        if (length > FULL_NAME_LENGTH_MAX) {
            throw new SchemaException("a full name is longer than " + FULL_NAME_LENGTH_MAX + " characters; shorten it");
        }
    }

    private static void checkMessage(Descriptor type) {
        List<FieldDescriptor> fields = type.getFields();
        if (type.getOptions().getMapEntry()) {
            var shape = fields.stream()
                    .map(field -> field.isRepeated() || field.isRequired() ? "" : field.getName() + field.getNumber());
            check(shape.toList().equals(List.of("key1", "value2")), type, "a map entry needs a key and a value");
            check(MAP_KEYS.contains(fields.get(0).getJavaType()), type, "a map key must be an integer, bool or string");
        }
        Set<String> jsonNames = new HashSet<>();
        for (FieldDescriptor field : fields) {
            check(jsonNames.add(field.getJsonName()) || !Symbols.isProto3(type), field, "the JSON name is not unique");
        }
        type.getOneofs().forEach(oneof -> check(oneof.getFieldCount() > 0, oneof, "a oneof needs a field"));
    }

    private void checkField(FieldDescriptor field) {
        Descriptor type = field.getContainingType();
        int number = field.getNumber();
        budget.spend(
                (long) type.toProto().getReservedRangeCount() + type.toProto().getReservedNameCount());
        check(field.getType() != FieldDescriptor.Type.GROUP, field, ProtoSource.NO_GROUPS);
        check(number <= FIELD_NUMBER_MAX, field, "the number is greater than " + FIELD_NUMBER_MAX);
        check(number / 1000 != 19 && !type.isReservedNumber(number), field, "the number is reserved");
        check(field.isExtension() || !type.isReservedName(field.getName()), field, "the name is reserved");
        check(!field.hasDefaultValue() || !Symbols.isProto3(field), field, "proto3 has no explicit default values");
    }

    private static void checkEnum(EnumDescriptor type) {
        check(type.getValues().get(0).getNumber() == 0 || !Symbols.isProto3(type), type, "the first value must be 0");
        Set<Integer> numbers = new HashSet<>();
        for (var value : type.getValues()) {
            boolean unique = numbers.add(value.getNumber());
            check(unique || type.getOptions().getAllowAlias(), value, "the number is not unique; set allow_alias");
        }
    }

    private static void check(boolean condition, GenericDescriptor declaration, String problem) {
        if (!condition) {
            throw new SchemaException(declaration.getFullName() + ": " + problem);
        }
    }
}
