package io.millrace.client.eventbus;

import org.jspecify.annotations.Nullable;

/**
 * The name of an event's type, in a record or for a class.
 *
 * @param type the CloudEvents attribute {@code type}
 * @param qualifiedType the class's name with its enclosing classes, such as {@code Order.Cancelled}. It is null for a
 *     name that the application has set, and in the records of other tools
 */
record EventName(String type, @Nullable String qualifiedType) {
    /** Returns the default name of a class. It omits the package, so that each service can have its own copy. */
    static EventName of(Class<?> type) {
        return new EventName(type.getSimpleName(), qualify(type));
    }

    private static String qualify(Class<?> type) {
        Class<?> outer = type.getDeclaringClass();
        return outer == null ? type.getSimpleName() : qualify(outer) + "." + type.getSimpleName();
    }

    /** Returns whether both names can mean the same type. The relation is symmetric, but not transitive. */
    boolean matches(EventName other) {
        if (qualifiedType != null && other.qualifiedType != null) {
            return qualifiedType.equals(other.qualifiedType);
        }
        return type.equals(other.type) || type.equals(other.qualifiedType) || other.type.equals(qualifiedType);
    }

    @Override
    public String toString() {
        return qualifiedType == null ? type : qualifiedType;
    }
}
