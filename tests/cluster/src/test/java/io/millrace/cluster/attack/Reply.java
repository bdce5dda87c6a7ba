package io.millrace.cluster.attack;

import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.Optional;
import java.util.function.UnaryOperator;

/**
 * A response of any protocol, or a message within one.
 *
 * @param error the error of this message itself
 * @param fields the scalar fields by name
 * @param children the elements of each field that contains messages
 */
record Reply(Optional<String> error, Map<String, Object> fields, List<List<Reply>> children) {
    static Reply refused(String error) {
        return new Reply(Optional.of(error), Map.of(), List.of());
    }

    /** Returns the error of the whole request, or the first error of an array in which all elements have failed. */
    Optional<String> refusal() {
        return error.or(() -> children.stream()
                .filter(elements -> !elements.isEmpty() && elements.stream().noneMatch(Reply::isAccepted))
                .findFirst()
                .flatMap(elements -> elements.get(0).refusal()));
    }

    /** Returns whether the broker has applied at least a part of the request. */
    boolean isAccepted() {
        return refusal().isEmpty();
    }

    /** Returns the reply of the next step if this request was accepted, and otherwise this reply. */
    Reply then(UnaryOperator<Reply> next) {
        return isAccepted() ? next.apply(this) : this;
    }

    Number number(String name) {
        return (Number) Objects.requireNonNull(values().get(name), name);
    }

    /** Returns the scalar fields of this message, and those of the first element of each child. */
    Map<String, Object> values() {
        Map<String, Object> values = new HashMap<>();
        children.forEach(elements -> elements.stream().limit(1).forEach(first -> values.putAll(first.values())));
        values.putAll(fields);
        return values;
    }
}
