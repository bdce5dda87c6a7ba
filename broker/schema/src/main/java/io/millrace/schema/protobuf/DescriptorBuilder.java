package io.millrace.schema.protobuf;

import com.google.protobuf.ByteString;
import com.google.protobuf.BytesValue;
import com.google.protobuf.DescriptorProtos.DescriptorProto;
import com.google.protobuf.DescriptorProtos.EnumDescriptorProto;
import com.google.protobuf.DescriptorProtos.FieldDescriptorProto;
import com.google.protobuf.DescriptorProtos.FieldDescriptorProto.Label;
import com.google.protobuf.DescriptorProtos.FileDescriptorProto;
import com.google.protobuf.DescriptorProtos.ServiceDescriptorProto;
import com.google.protobuf.DescriptorProtos.UninterpretedOption;
import com.google.protobuf.Descriptors.FieldDescriptor;
import com.google.protobuf.Descriptors.MethodDescriptor;
import com.google.protobuf.DynamicMessage;
import com.google.protobuf.Message;
import com.google.protobuf.TextFormat;
import com.squareup.wire.Syntax;
import com.squareup.wire.schema.Location;
import com.squareup.wire.schema.internal.parser.EnumElement;
import com.squareup.wire.schema.internal.parser.ExtendElement;
import com.squareup.wire.schema.internal.parser.FieldElement;
import com.squareup.wire.schema.internal.parser.MessageElement;
import com.squareup.wire.schema.internal.parser.OneOfElement;
import com.squareup.wire.schema.internal.parser.OptionElement;
import com.squareup.wire.schema.internal.parser.ProtoFileElement;
import com.squareup.wire.schema.internal.parser.ServiceElement;
import com.squareup.wire.schema.internal.parser.TypeElement;
import io.millrace.schema.format.SchemaException;
import java.io.IOException;
import java.util.ArrayList;
import java.util.Comparator;
import java.util.HashSet;
import java.util.LinkedHashSet;
import java.util.List;
import java.util.Locale;
import java.util.Map;
import java.util.Objects;
import java.util.Set;
import java.util.TreeMap;
import java.util.function.BiConsumer;
import java.util.function.Consumer;
import java.util.regex.Matcher;
import java.util.regex.Pattern;
import kotlin.ranges.IntRange;

/**
 * The conversion of a syntax tree to a descriptor. Without symbols, the result is just enough to be linked. With the
 * symbols of that linked file, it has qualified type names and custom options, like the output of protoc.
 */
final class DescriptorBuilder {
    private static final Pattern MAP = Pattern.compile("map<([^<]+), ([^<]+)>");
    private static final Pattern SCALAR = Pattern.compile("([su]?int|s?fixed)(32|64)|double|float|bool|string|bytes");
    private static final Pattern NAME_PART = Pattern.compile("\\(([^)]+)\\)|\\w+");
    private static final Pattern WORD_START = Pattern.compile("_+([a-z]?)");
    private static final Comparator<Location> SOURCE_ORDER =
            Comparator.comparingInt(Location::getLine).thenComparingInt(Location::getColumn);

    private final ProtoSource source;
    private final Symbols symbols;
    private final boolean proto3;

    DescriptorBuilder(ProtoSource source, Symbols symbols) {
        this.source = source;
        this.symbols = symbols;
        proto3 = source.file.getSyntax() == Syntax.PROTO_3;
    }

    FileDescriptorProto build() {
        ProtoFileElement file = source.file;
        String scope = Objects.requireNonNullElse(file.getPackageName(), "");
        var out = FileDescriptorProto.newBuilder().addAllDependency(new LinkedHashSet<>(file.getImports()));
        file.getPublicImports()
                .forEach(name ->
                        out.addPublicDependency(out.getDependencyCount()).addDependency(name));
        file.getWeakImports()
                .forEach(name -> out.addWeakDependency(out.getDependencyCount()).addDependency(name));
        if (proto3) {
            out.setSyntax("proto3");
        }
        if (!scope.isEmpty()) {
            out.setPackage(scope);
        }
        for (TypeElement type : file.getTypes()) {
            if (type instanceof MessageElement message) {
                out.addMessageType(message(scope, message));
            } else {
                out.addEnumType(enumeration(scope, (EnumElement) type));
            }
        }
        file.getServices().forEach(service -> out.addService(service(scope, service)));
        extensions(scope, file.getExtendDeclarations(), out::addExtension);
        return withOptions(out, scope, file.getOptions()).build();
    }

    private DescriptorProto.Builder message(String outer, MessageElement message) {
        String scope = Symbols.qualify(outer, message.getName());
        Linker.checkNameLength(scope.length());
        var out = DescriptorProto.newBuilder().setName(message.getName());
        // A map's entry type takes the position of its field among the nested types. Message indexes depend on that.
        Map<Location, DescriptorProto.Builder> nested = new TreeMap<>(SOURCE_ORDER);
        Map<Location, FieldDescriptorProto.Builder> fields = new TreeMap<>(SOURCE_ORDER);
        for (TypeElement type : message.getNestedTypes()) {
            if (type instanceof MessageElement inner) {
                nested.put(type.getLocation(), message(scope, inner));
            } else {
                out.addEnumType(enumeration(scope, (EnumElement) type));
            }
        }
        for (FieldElement element : message.getFields()) {
            Matcher map = MAP.matcher(element.getType());
            if (map.matches()) {
                String name = entryName(element.getName());
                var entry = DescriptorProto.newBuilder()
                        .setName(name)
                        .addField(field(scope + "." + name, "key", 1, map.group(1)))
                        .addField(field(scope + "." + name, "value", 2, map.group(2)));
                entry.getOptionsBuilder().setMapEntry(true);
                nested.put(element.getLocation(), entry);
                fields.put(element.getLocation(), field(scope, element, name).setLabel(Label.LABEL_REPEATED));
            } else {
                fields.put(element.getLocation(), field(scope, element, element.getType()));
            }
        }
        Set<String> names = new HashSet<>();
        for (OneOfElement oneof : message.getOneOfs()) {
            int index = out.getOneofDeclCount();
            for (FieldElement element : oneof.getFields()) {
                fields.put(
                        element.getLocation(),
                        field(scope, element, element.getType()).setOneofIndex(index));
            }
            names.add(oneof.getName());
            withOptions(out.addOneofDeclBuilder().setName(oneof.getName()), scope, oneof.getOptions());
        }
        for (var field : fields.values()) {
            if (!names.add(field.getName())) {
                throw new SchemaException(scope + "." + field.getName() + ": the name is not unique");
            }
        }
        for (var field : fields.values()) {
            if (field.getProto3Optional()) {
                String name = field.getName().startsWith("_") ? field.getName() : "_" + field.getName();
                while (!names.add(name)) {
                    name = "X" + name;
                }
                field.setOneofIndex(out.getOneofDeclCount());
                out.addOneofDeclBuilder().setName(name);
            }
            out.addField(field);
        }
        nested.values().forEach(out::addNestedType);
        message.getReserveds()
                .forEach(reserved -> ranges(
                        reserved.getValues(),
                        out::addReservedName,
                        (first, last) ->
                                out.addReservedRangeBuilder().setStart(first).setEnd(last + 1)));
        message.getExtensions()
                .forEach(range -> ranges(
                        range.getValues(),
                        name -> {},
                        (first, last) ->
                                out.addExtensionRangeBuilder().setStart(first).setEnd(last + 1)));
        extensions(scope, message.getExtendDeclarations(), out::addExtension);
        return withOptions(out, outer, message.getOptions());
    }

    private void extensions(String scope, List<ExtendElement> blocks, Consumer<FieldDescriptorProto.Builder> out) {
        for (ExtendElement block : blocks) {
            for (FieldElement element : block.getFields()) {
                String extendee = symbols.find(scope, element.getName()) instanceof FieldDescriptor linked
                        ? "." + linked.getContainingType().getFullName()
                        : block.getName();
                out.accept(field(scope, element, element.getType()).setExtendee(extendee));
            }
        }
    }

    private FieldDescriptorProto.Builder field(String scope, FieldElement element, String type) {
        var out = field(scope, element.getName(), element.getTag(), type);
        if (element.getLabel() != null) {
            out.setLabel(Label.valueOf("LABEL_" + element.getLabel().name()));
            if (proto3 && out.getLabel() == Label.LABEL_OPTIONAL) {
                out.setProto3Optional(true);
            }
        }
        List<OptionElement> others = new ArrayList<>();
        for (OptionElement placeholder : element.getOptions()) {
            String value = source.option(placeholder).value();
            switch (source.option(placeholder).name()) {
                case "json_name" -> out.setJsonName(unquote(value).toStringUtf8());
                case "default" ->
                    out.setDefaultValue(
                            switch (type) {
                                case "string" -> unquote(value).toStringUtf8();
                                case "bytes" -> TextFormat.escapeBytes(unquote(value));
                                default ->
                                    symbols.find(scope, element.getName()) instanceof FieldDescriptor linked
                                            ? ProtoPrinter.literal(linked, linked.getDefaultValue())
                                            : value;
                            });
                default -> others.add(placeholder);
            }
        }
        return withOptions(out, scope, others);
    }

    private FieldDescriptorProto.Builder field(String scope, String name, int number, String type) {
        var out = FieldDescriptorProto.newBuilder().setName(name).setJsonName(jsonName(name));
        out.setNumber(number).setLabel(Label.LABEL_OPTIONAL);
        if (SCALAR.matcher(type).matches()) {
            return out.setType(
                    FieldDescriptor.Type.valueOf(type.toUpperCase(Locale.ROOT)).toProto());
        } else if (symbols.find("", Symbols.qualify(scope, name)) instanceof FieldDescriptor linked) {
            return out.setType(linked.getType().toProto()).setTypeName(ProtoPrinter.typeName(linked));
        }
        return out.setTypeName(type);
    }

    private EnumDescriptorProto.Builder enumeration(String scope, EnumElement element) {
        var out = EnumDescriptorProto.newBuilder().setName(element.getName());
        for (var value : element.getConstants()) {
            withOptions(
                    out.addValueBuilder().setName(value.getName()).setNumber(value.getTag()),
                    scope,
                    value.getOptions());
        }
        // Wire reads "max" as the largest field number in enums too.
        element.getReserveds()
                .forEach(reserved -> ranges(
                        reserved.getValues(),
                        out::addReservedName,
                        (first, last) -> out.addReservedRangeBuilder()
                                .setStart(first)
                                .setEnd(last == Linker.FIELD_NUMBER_MAX ? Integer.MAX_VALUE : last)));
        return withOptions(out, scope, element.getOptions());
    }

    private ServiceDescriptorProto.Builder service(String scope, ServiceElement service) {
        var out = ServiceDescriptorProto.newBuilder().setName(service.getName());
        for (var rpc : service.getRpcs()) {
            var method = withOptions(out.addMethodBuilder().setName(rpc.getName()), scope, rpc.getOptions());
            method.setInputType(rpc.getRequestType()).setOutputType(rpc.getResponseType());
            if (symbols.find(scope, service.getName() + "." + rpc.getName()) instanceof MethodDescriptor linked) {
                method.setInputType("." + linked.getInputType().getFullName());
                method.setOutputType("." + linked.getOutputType().getFullName());
            }
            if (rpc.getRequestStreaming()) {
                method.setClientStreaming(true);
            }
            if (rpc.getResponseStreaming()) {
                method.setServerStreaming(true);
            }
        }
        return withOptions(out, scope, service.getOptions());
    }

    /** Sets a declaration's options. An option that is undeclared or does not match its type is kept as text. */
    private <B extends Message.Builder> B withOptions(B declaration, String scope, List<OptionElement> placeholders) {
        for (OptionElement placeholder : placeholders) {
            var out = declaration.getFieldBuilder(
                    declaration.getDescriptorForType().findFieldByName("options"));
            ProtoSource.Option option = source.option(placeholder);
            List<String> path = NAME_PART
                    .matcher(option.name())
                    .results()
                    .map(part -> part.group(1) != null
                                    && symbols.find(scope, part.group(1)) instanceof FieldDescriptor extension
                            ? "[" + extension.getFullName() + "]"
                            : part.group())
                    .toList();
            try {
                var parsed = DynamicMessage.newBuilder(out.getDescriptorForType());
                String text = String.join("{", path) + ":" + option.value() + "}".repeat(path.size() - 1);
                TextFormat.merge(text, symbols.extensions, parsed);
                out.mergeFrom(Linker.withoutTextOptions(parsed.buildPartial()).toByteString());
            } catch (IOException e) {
                var text = UninterpretedOption.newBuilder().setAggregateValue(option.name() + " = " + option.value());
                out.addRepeatedField(out.getDescriptorForType().findFieldByName(Linker.TEXT_OPTIONS), text.build());
            }
        }
        return declaration;
    }

    private static void ranges(List<Object> values, Consumer<String> names, BiConsumer<Integer, Integer> numbers) {
        for (Object value : values) {
            if (value instanceof IntRange range) {
                numbers.accept(range.getFirst(), range.getLast());
            } else if (value instanceof Integer number) {
                numbers.accept(number, number);
            } else {
                names.accept(value.toString());
            }
        }
    }

    private static ByteString unquote(String literal) {
        try {
            return TextFormat.parse("value: " + literal, BytesValue.class).getValue();
        } catch (TextFormat.ParseException e) {
            throw new SchemaException("expected a string, but found " + literal);
        }
    }

    static String jsonName(String field) {
        return WORD_START.matcher(field).replaceAll(match -> match.group(1).toUpperCase(Locale.ROOT));
    }

    static String entryName(String field) {
        return jsonName("_" + field) + "Entry";
    }
}
