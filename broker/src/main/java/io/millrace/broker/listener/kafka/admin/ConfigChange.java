package io.millrace.broker.listener.kafka.admin;

import io.millrace.broker.listener.kafka.admin.EntryError.Refusal;
import io.millrace.shaded.kafka.clients.admin.AlterConfigOp.OpType;
import io.millrace.shaded.kafka.common.protocol.Errors;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.HashSet;
import java.util.LinkedHashSet;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.Set;
import java.util.TreeMap;
import java.util.function.Function;
import java.util.stream.Collectors;
import java.util.stream.Stream;
import org.jspecify.annotations.Nullable;

/** The settings to set and to reset on one resource, collected from the operations of a request. */
final class ConfigChange {
    private final Map<String, String> set = new TreeMap<>();
    private final List<String> reset = new ArrayList<>();
    private final Set<String> named = new HashSet<>();

    static String requireValue(String name, @Nullable String value) {
        if (value == null) {
            throw new Refusal(Errors.INVALID_CONFIG, name + " has a null value. Give a value, or omit the setting.");
        }
        return value;
    }

    /**
     * Adds an operation.
     *
     * @param lists returns the current value of a setting, or empty if the setting is not a list
     */
    void add(
            String name, @Nullable OpType operation, @Nullable String value, Function<String, Optional<String>> lists) {
        if (!named.add(name)) {
            throw new Refusal(Errors.INVALID_REQUEST, "The request changes " + name + " more than once.");
        } else if (operation == null) {
            throw new Refusal(Errors.INVALID_REQUEST, "The operation on " + name + " is unknown.");
        }
        switch (operation) {
            case SET -> set.put(name, requireValue(name, value));
            case DELETE -> reset.add(name);
            case APPEND, SUBTRACT -> {
                Set<String> items = items(lists.apply(name)
                        .orElseThrow(() -> new Refusal(
                                Errors.INVALID_CONFIG,
                                "Cannot " + operation + " to " + name + ", which is not a list setting. Use SET.")));
                items(requireValue(name, value)).forEach(operation == OpType.APPEND ? items::add : items::remove);
                set.put(name, String.join(",", items));
            }
        }
    }

    /** Resets those of the settings that have no operation yet. */
    void resetOthers(Stream<String> names) {
        names.filter(named::add).forEach(reset::add);
    }

    Map<String, String> set() {
        return set;
    }

    List<String> reset() {
        return reset;
    }

    private static Set<String> items(String list) {
        return Arrays.stream(list.split(","))
                .map(String::strip)
                .filter(item -> !item.isEmpty())
                .collect(Collectors.toCollection(LinkedHashSet::new));
    }
}
