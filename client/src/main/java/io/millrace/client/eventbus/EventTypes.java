package io.millrace.client.eventbus;

import java.util.ArrayList;
import java.util.Collection;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import java.util.Objects;

/**
 * The classes that a bus publishes to one topic or receives from it, with their names. Thread-safe.
 *
 * <p>Invariant: no two of the names {@linkplain EventName#matches match}.
 */
final class EventTypes {
    private final String topic;
    private final Map<Class<?>, String> typeNames;

    /** Copied on write, because every event reads it. */
    private volatile Map<Class<?>, EventName> names = Map.of();

    EventTypes(String topic, Map<Class<?>, String> typeNames) {
        this.topic = topic;
        this.typeNames = typeNames;
    }

    /** Adds all of the classes, or throws {@link IllegalArgumentException} if a name is missing or taken. */
    synchronized void addAll(Collection<Class<?>> types) {
        Map<Class<?>, EventName> updated = new LinkedHashMap<>(names);
        for (Class<?> type : types) {
            String typeName = typeNames.get(type);
            EventName name = typeName == null ? EventName.of(type) : new EventName(typeName, null);
            if (name.type().isEmpty()) {
                throw new IllegalArgumentException(
                        "The event type " + type.getName() + " has no name. Use a named class");
            }
            updated.forEach((other, otherName) -> {
                if (!other.equals(type) && otherName.matches(name)) {
                    throw new IllegalArgumentException("The event types " + other.getName() + " and " + type.getName()
                            + " both match the name '" + name + "' on topic '" + topic
                            + "'. Rename one with Builder.typeName");
                }
            });
            updated.put(type, name);
        }
        names = updated;
    }

    /** Returns the name of a class, and {@linkplain #addAll adds} the class if it is new. */
    EventName nameOf(Class<?> type) {
        if (!names.containsKey(type)) {
            addAll(List.of(type));
        }
        return Objects.requireNonNull(names.get(type));
    }

    /** Returns the classes that an event with this name can have. */
    List<Class<?>> matching(EventName event) {
        List<Class<?>> matching = new ArrayList<>(1);
        names.forEach((type, name) -> {
            if (name.matches(event)) {
                matching.add(type);
            }
        });
        return matching;
    }
}
