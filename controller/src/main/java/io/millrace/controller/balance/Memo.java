package io.millrace.controller.balance;

import java.util.List;
import java.util.function.Supplier;
import org.jspecify.annotations.Nullable;

/** The latest result of an expensive function, which is computed again only for other inputs. Not thread-safe. */
public final class Memo<V> {
    private List<?> inputs = List.of();
    private @Nullable V value;

    /** @param current the immutable values that the result depends on */
    public V get(List<?> current, Supplier<V> compute) {
        if (value == null || !current.equals(inputs)) {
            value = compute.get();
        }
        inputs = current; // The next comparison then finds identical objects, and does not look inside them.
        return value;
    }
}
