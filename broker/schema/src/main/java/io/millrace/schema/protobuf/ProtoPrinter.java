package io.millrace.schema.protobuf;

import static java.util.stream.Collectors.joining;

import com.google.protobuf.ByteString;
import com.google.protobuf.DescriptorProtos.FileDescriptorProto;
import com.google.protobuf.DescriptorProtos.UninterpretedOption;
import com.google.protobuf.Descriptors.Descriptor;
import com.google.protobuf.Descriptors.EnumDescriptor;
import com.google.protobuf.Descriptors.FieldDescriptor;
import com.google.protobuf.Descriptors.FileDescriptor;
import com.google.protobuf.Descriptors.GenericDescriptor;
import com.google.protobuf.Descriptors.OneofDescriptor;
import com.google.protobuf.DynamicMessage;
import com.google.protobuf.Message;
import com.google.protobuf.TextFormat;
import io.millrace.schema.format.Budget;
import java.io.IOException;
import java.util.ArrayList;
import java.util.Comparator;
import java.util.HashMap;
import java.util.HashSet;
import java.util.Iterator;
import java.util.List;
import java.util.Locale;
import java.util.Map;
import java.util.Set;
import java.util.function.Function;
import java.util.regex.Matcher;
import java.util.regex.Pattern;
import java.util.stream.IntStream;

/**
 * The printer of canonical .proto text. The normal form also sorts imports, options, fields, enums and reservations.
 * Messages and maps always keep their order, because payloads refer to messages by position.
 */
final class ProtoPrinter {
    private static final Pattern NEEDS_ESCAPE = Pattern.compile("[\\p{Cntrl}\"\\\\]");

    private final StringBuilder out = new StringBuilder();
    private final Budget budget = new Budget(4 << 20);
    private final Symbols symbols;
    private final boolean normalize;
    private int depth;

    private ProtoPrinter(Symbols symbols, boolean normalize) {
        this.symbols = symbols;
        this.normalize = normalize;
    }

    static String print(FileDescriptor file, boolean normalize) {
        return new ProtoPrinter(new Symbols().add(file), normalize).file(file);
    }

    private String file(FileDescriptor file) {
        line("syntax = " + quote(Symbols.isProto3(file) ? "proto3" : "proto2") + ";");
        if (!file.getPackage().isEmpty()) {
            line("package " + file.getPackage() + ";");
        }
        FileDescriptorProto proto = file.toProto();
        Map<Integer, String> modifiers = new HashMap<>();
        proto.getWeakDependencyList().forEach(index -> modifiers.put(index, "weak "));
        proto.getPublicDependencyList().forEach(index -> modifiers.put(index, "public "));
        List<String> imports = IntStream.range(0, proto.getDependencyCount())
                .mapToObj(i -> "import " + modifiers.getOrDefault(i, "") + quote(proto.getDependency(i)) + ";")
                .toList();
        sorted(imports, text -> text).forEach(this::line);
        options(file.getOptions()).forEach(option -> line("option " + option + ";"));
        file.getMessageTypes().forEach(this::message);
        sorted(file.getEnumTypes(), EnumDescriptor::getName).forEach(this::enumeration);
        file.getExtensions().forEach(this::extension);
        for (var service : file.getServices()) {
            open("service " + service.getName(), options(service.getOptions()));
            for (var method : service.getMethods()) {
                String input = (method.isClientStreaming() ? "stream ." : ".")
                        + method.getInputType().getFullName();
                String output = (method.isServerStreaming() ? "stream ." : ".")
                        + method.getOutputType().getFullName();
                open(
                        "rpc " + method.getName() + "(" + input + ") returns (" + output + ")",
                        options(method.getOptions()));
                close();
            }
            close();
        }
        return out.toString();
    }

    private void message(Descriptor type) {
        open("message " + type.getName(), options(type.getOptions()));
        List<Descriptor> nested = type.getNestedTypes();
        int printed = 0;
        Set<OneofDescriptor> oneofs = new HashSet<>();
        Iterator<FieldDescriptor> maps =
                type.getFields().stream().filter(FieldDescriptor::isMapField).iterator();
        List<FieldDescriptor> fields = sorted(type.getFields(), FieldDescriptor::getNumber);
        for (FieldDescriptor next : fields) {
            FieldDescriptor field = next.isMapField() ? maps.next() : next;
            OneofDescriptor oneof = field.getRealContainingOneof();
            if (declaresEntry(field) && field.getMessageType().getIndex() >= printed) {
                Descriptor entry = field.getMessageType();
                nested.subList(printed, entry.getIndex()).forEach(this::message);
                printed = entry.getIndex() + 1;
                field(entry.getFields().stream().map(this::shortTypeName).collect(joining(", ", "map<", ">")), field);
            } else if (oneof == null) {
                field(label(field) + shortTypeName(field), field);
            } else if (oneofs.add(oneof)) {
                open("oneof " + oneof.getName(), options(oneof.getOptions()));
                sorted(oneof.getFields(), FieldDescriptor::getNumber).forEach(one -> field(shortTypeName(one), one));
                close();
            }
        }
        nested.subList(printed, nested.size()).forEach(this::message);
        sorted(type.getEnumTypes(), EnumDescriptor::getName).forEach(this::enumeration);
        type.getExtensions().forEach(this::extension);
        for (var range : sorted(type.toProto().getExtensionRangeList(), range -> range.getStart())) {
            range("extensions ", range.getStart(), range.getEnd() - 1, Linker.FIELD_NUMBER_MAX);
        }
        for (var range : sorted(type.toProto().getReservedRangeList(), range -> range.getStart())) {
            range("reserved ", range.getStart(), range.getEnd() - 1, Linker.FIELD_NUMBER_MAX);
        }
        sorted(type.toProto().getReservedNameList(), name -> name)
                .forEach(name -> line("reserved " + quote(name) + ";"));
        close();
    }

    /** Returns whether the map syntax would declare this field's entry type. A schema can also spell that type out. */
    private static boolean declaresEntry(FieldDescriptor field) {
        if (!field.isMapField()) {
            return false;
        }
        Descriptor entry = field.getMessageType();
        return field.getContainingType().equals(entry.getContainingType())
                && entry.getName().equals(DescriptorBuilder.entryName(field.getName()))
                && entry.toProto().getAllFields().size() == 3; // Only a name, fields and options.
    }

    private void enumeration(EnumDescriptor type) {
        open("enum " + type.getName(), options(type.getOptions()));
        // The first value is the default, so it stays first.
        for (var value :
                sorted(type.getValues(), value -> value.getIndex() == 0 ? Integer.MIN_VALUE : value.getNumber())) {
            numbered(value.getName(), value.getNumber(), options(value.getOptions()));
        }
        for (var range : sorted(type.toProto().getReservedRangeList(), range -> range.getStart())) {
            range("reserved ", range.getStart(), range.getEnd(), Integer.MAX_VALUE);
        }
        sorted(type.toProto().getReservedNameList(), name -> name)
                .forEach(name -> line("reserved " + quote(name) + ";"));
        close();
    }

    private void extension(FieldDescriptor field) {
        open("extend ." + field.getContainingType().getFullName(), List.of());
        field(label(field) + typeName(field), field);
        close();
    }

    private void field(String type, FieldDescriptor field) {
        List<String> options = options(field.getOptions());
        if (!field.getJsonName().equals(DescriptorBuilder.jsonName(field.getName()))) {
            options.add(0, "json_name = " + quote(field.getJsonName()));
        }
        if (field.hasDefaultValue()) {
            options.add(0, "default = " + literal(field, field.getDefaultValue()));
        }
        numbered(type + " " + field.getName(), field.getNumber(), options);
    }

    private static String label(FieldDescriptor field) {
        if (!field.isRepeated() && !field.isRequired()) {
            return Symbols.isProto3(field) && !field.toProto().getProto3Optional() ? "" : "optional ";
        }
        return field.isRepeated() ? "repeated " : "required ";
    }

    /** Returns the simple name of a field's type if that is unambiguous and cannot be a keyword. */
    private String shortTypeName(FieldDescriptor field) {
        String full = typeName(field);
        String simple = full.substring(full.lastIndexOf('.') + 1);
        GenericDescriptor found = Character.isUpperCase(simple.charAt(0))
                ? symbols.find(field.getContainingType().getFullName(), simple)
                : null;
        return found != null && full.equals("." + found.getFullName()) ? simple : full;
    }

    static String typeName(FieldDescriptor field) {
        return switch (field.getJavaType()) {
            case MESSAGE -> "." + field.getMessageType().getFullName();
            case ENUM -> "." + field.getEnumType().getFullName();
            default -> field.getType().name().toLowerCase(Locale.ROOT);
        };
    }

    private List<String> options(Message options) {
        var parsed = DynamicMessage.newBuilder(options.getDescriptorForType());
        try {
            parsed.mergeFrom(Linker.withoutTextOptions(options).toByteString(), symbols.extensions);
        } catch (IOException e) {
            // A descriptor's custom option does not match its declaration. Keep the standard options.
            parsed.clear();
            Linker.withoutTextOptions(options).getAllFields().forEach(parsed::setField);
        }
        List<String> all = assignments(parsed.buildPartial(), "(", ")", " = ");
        var undeclared =
                (List<?>) options.getField(options.getDescriptorForType().findFieldByName(Linker.TEXT_OPTIONS));
        List<String> texts = undeclared.stream()
                .map(text -> ((UninterpretedOption) text).getAggregateValue())
                .toList();
        all.addAll(sorted(texts, text -> text.split("=", 2)[0])); // The values of one option keep their order.
        return all;
    }

    private List<String> assignments(Message message, String open, String close, String operator) {
        List<String> all = new ArrayList<>();
        message.getAllFields().forEach((field, values) -> {
            String name = field.isExtension() ? open + field.getFullName() + close : field.getName();
            List<?> list = values instanceof List<?> repeated ? repeated : List.of(values);
            for (Object value : field.isMapField() ? sorted(list, ProtoPrinter::mapKey) : list) {
                String text = value instanceof Message inner
                        ? "{" + String.join(", ", assignments(inner, "[", "]", ": ")) + "}"
                        : literal(field, value);
                budget.spend((long) name.length() + text.length());
                all.add(name + operator + text);
            }
        });
        return all;
    }

    private static String mapKey(Object entry) {
        Message message = (Message) entry;
        return message.getField(message.getDescriptorForType().findFieldByNumber(1))
                .toString();
    }

    /** Returns a scalar in the text format. */
    static String literal(FieldDescriptor field, Object value) {
        return switch (field.getType()) {
            case STRING -> quote((String) value);
            case BYTES -> '"' + TextFormat.escapeBytes((ByteString) value) + '"';
            case UINT32, FIXED32 -> Integer.toUnsignedString((Integer) value);
            case UINT64, FIXED64 -> Long.toUnsignedString((Long) value);
            case FLOAT, DOUBLE -> value.toString().replace("Infinity", "inf").replace("NaN", "nan");
            default -> value.toString();
        };
    }

    private static String quote(String text) {
        return '"'
                + NEEDS_ESCAPE
                        .matcher(text)
                        .replaceAll(match -> Matcher.quoteReplacement(
                                TextFormat.escapeBytes(ByteString.copyFromUtf8(match.group()))))
                + '"';
    }

    private <T, K extends Comparable<K>> List<T> sorted(List<T> list, Function<T, K> key) {
        return normalize ? list.stream().sorted(Comparator.comparing(key)).toList() : list;
    }

    private void numbered(String declaration, int number, List<String> options) {
        line(declaration + " = " + number + (options.isEmpty() ? ";" : " [" + String.join(", ", options) + "];"));
    }

    private void range(String keyword, int first, int last, int max) {
        line(keyword + first + (first == last ? "" : last == max ? " to max" : " to " + last) + ";");
    }

    private void open(String declaration, List<String> options) {
        line((depth == 0 ? "\n" : "") + declaration + " {");
        depth++;
        options.forEach(option -> line("option " + option + ";"));
    }

    private void close() {
        depth--;
        line("}");
    }

    private void line(String text) {
        budget.spend(2L * depth + text.length());
        out.append("  ".repeat(depth)).append(text).append('\n');
    }
}
