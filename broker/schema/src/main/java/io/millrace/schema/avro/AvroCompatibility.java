package io.millrace.schema.avro;

import io.millrace.schema.format.Budget;
import java.util.ArrayDeque;
import java.util.ArrayList;
import java.util.Collections;
import java.util.Deque;
import java.util.IdentityHashMap;
import java.util.List;
import java.util.Objects;
import java.util.Optional;
import java.util.Set;
import java.util.function.Supplier;
import java.util.stream.Stream;
import org.apache.avro.Schema;
import org.apache.avro.SchemaCompatibility;

/**
 * One check of Avro's schema resolution rules. {@link SchemaCompatibility} decides on names, promotions, enums and fixed
 * types. This class visits each pair of nested types once, because Avro's traversal is recursive and repeats the
 * problems of a shared type for every path to it.
 */
final class AvroCompatibility {
    private static final int PROBLEMS_MAX = 10;
    private static final int PAIR_COST = 200;

    private record Pair(Schema reader, Schema writer, Supplier<String> location) {}

    private final Budget budget;
    private final Deque<Pair> pending = new ArrayDeque<>();
    private final IdentityHashMap<Schema, Set<Schema>> visited = new IdentityHashMap<>();
    private final List<String> problems = new ArrayList<>();

    AvroCompatibility(Budget budget) {
        this.budget = budget;
    }

    List<String> problems(Schema reader, Schema writer) {
        add(reader, writer, reader::getFullName);
        while (!pending.isEmpty() && problems.size() < PROBLEMS_MAX) {
            Pair pair = pending.remove();
            compare(pair.reader(), pair.writer(), pair.location());
        }
        return problems;
    }

    private void add(Schema reader, Schema writer, Supplier<String> location) {
        budget.spend(PAIR_COST);
        if (visited.computeIfAbsent(reader, key -> Collections.newSetFromMap(new IdentityHashMap<>(1)))
                .add(writer)) {
            pending.add(new Pair(reader, writer, location));
        }
    }

    private void compare(Schema reader, Schema writer, Supplier<String> location) {
        if (writer.isUnion()) {
            writer.getTypes().forEach(branch -> add(reader, branch, location));
        } else if (reader.isUnion()) {
            Optional.ofNullable(reader.getIndexNamed(writer.getFullName()))
                    .map(reader.getTypes()::get)
                    .filter(branch -> matches(branch, writer))
                    .or(() -> reader.getTypes().stream()
                            .filter(branch -> matches(branch, writer))
                            .findFirst())
                    .ifPresentOrElse(
                            branch -> add(branch, writer, location),
                            () -> report(location, "MISSING_UNION_BRANCH", "the reader lacks " + writer.getFullName()));
        } else if (!matches(reader, writer)) {
            String rule = reader.getType() == writer.getType() ? "NAME_MISMATCH" : "TYPE_MISMATCH";
            report(location, rule, writer.getFullName() + " cannot be read as " + reader.getFullName());
        } else {
            switch (reader.getType()) {
                case RECORD -> reader.getFields().forEach(field -> compareField(reader, field, writer));
                case ARRAY -> add(reader.getElementType(), writer.getElementType(), location);
                case MAP -> add(reader.getValueType(), writer.getValueType(), location);
                case ENUM, FIXED ->
                    check(reader, writer)
                            .forEach(found -> report(location, found.getType().name(), found.getMessage()));
                default -> {}
            }
        }
    }

    private void compareField(Schema reader, Schema.Field field, Schema writer) {
        Supplier<String> location = () -> reader.getFullName() + "." + field.name();
        budget.spend(PAIR_COST / 10 * (1L + field.aliases().size()));
        List<Schema.Field> sources = Stream.concat(Stream.of(field.name()), field.aliases().stream())
                .distinct()
                .map(writer::getField)
                .filter(Objects::nonNull)
                .toList();
        if (sources.size() == 1) {
            add(field.schema(), sources.get(0).schema(), location);
        } else if (sources.size() > 1) {
            report(location, "AMBIGUOUS_ALIAS", "it matches several fields of the writer; remove an alias");
        } else if (!AvroEncoder.hasValidDefault(field, budget)) {
            report(
                    location,
                    "READER_FIELD_MISSING_DEFAULT_VALUE",
                    field.hasDefaultValue()
                            ? "the writer lacks this field, and its default is invalid; correct it"
                            : "the writer lacks this field; give it a default");
        }
    }

    /** Compares two types that are not unions, without their contents. */
    private boolean matches(Schema reader, Schema writer) {
        budget.spend(10);
        if (reader.getType() != writer.getType()) {
            return isPrimitive(reader)
                    && isPrimitive(writer)
                    && check(Schema.create(reader.getType()), Schema.create(writer.getType()))
                            .isEmpty();
        }
        if (!reader.getName().equals(writer.getName())) {
            budget.spend(10L * reader.getAliases().size());
        }
        return SchemaCompatibility.schemaNameEquals(reader, writer);
    }

    private List<SchemaCompatibility.Incompatibility> check(Schema reader, Schema writer) {
        budget.spend(PAIR_COST);
        if (reader.getType() == Schema.Type.ENUM) {
            budget.spend((100L + reader.getEnumSymbols().size())
                    * writer.getEnumSymbols().size()
                    / 4);
        }
        return SchemaCompatibility.checkReaderWriterCompatibility(reader, writer)
                .getResult()
                .getIncompatibilities();
    }

    private static boolean isPrimitive(Schema type) {
        return switch (type.getType()) {
            case RECORD, ENUM, FIXED, ARRAY, MAP, UNION -> false;
            default -> true;
        };
    }

    private void report(Supplier<String> location, String rule, String detail) {
        if (problems.size() < PROBLEMS_MAX) {
            problems.add("%.200s: %s: %.250s".formatted(location.get(), rule, detail));
        }
    }
}
