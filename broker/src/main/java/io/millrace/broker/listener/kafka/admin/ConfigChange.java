package io.millrace.broker.listener.kafka.admin;

import io.millrace.broker.listener.kafka.admin.EntryError.Refusal;
import io.millrace.shaded.kafka.clients.admin.AlterConfigOp.OpType;
import io.millrace.shaded.kafka.common.protocol.Errors;
import java.util.ArrayList;
import java.util.EnumMap;
import java.util.HashSet;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.TreeMap;
import java.util.stream.Stream;
import org.jspecify.annotations.Nullable;

/** The settings to set and to reset on one resource, collected from the operations of a request. */
final class ConfigChange {
    private final Map<OpType, Map<String, String>> values = new EnumMap<>(OpType.class);
    private final List<String> reset = new ArrayList<>();
    private final Set<String> named = new HashSet<>();

    /** Adds an operation on a resource that has no list settings. */
    void add(String name, @Nullable OpType operation, @Nullable String value) {
        addAllowingLists(name, operation, value);
        if (operation == OpType.APPEND || operation == OpType.SUBTRACT) {
            throw new Refusal(
                    Errors.INVALID_CONFIG,
                    "Cannot " + operation + " to " + name + ", which is not a list setting. Use SET.");
        }
    }

    void addAllowingLists(String name, @Nullable OpType operation, @Nullable String value) {
        if (!named.add(name)) {
            throw new Refusal(Errors.INVALID_REQUEST, "The request changes " + name + " more than once.");
        } else if (operation == null) {
            throw new Refusal(Errors.INVALID_REQUEST, "The operation on " + name + " is unknown.");
        } else if (operation == OpType.DELETE) {
            reset.add(name);
        } else {
            values(operation).put(name, requireValue(name, value, Errors.INVALID_REQUEST));
        }
    }

    static String requireValue(String name, @Nullable String value, Errors error) {
        if (value == null) {
            throw new Refusal(error, name + " has a null value. Give a value, or omit the setting.");
        }
        return value;
    }

    Map<String, String> values(OpType operation) {
        return values.computeIfAbsent(operation, first -> new TreeMap<>());
    }

    /** Resets those of the settings that have no operation yet. */
    void resetOthers(Stream<String> names) {
        names.filter(named::add).forEach(reset::add);
    }

    Map<String, String> set() {
        return values(OpType.SET);
    }

    List<String> reset() {
        return reset;
    }
}
