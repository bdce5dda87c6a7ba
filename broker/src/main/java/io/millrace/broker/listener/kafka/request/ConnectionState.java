package io.millrace.broker.listener.kafka.request;

import java.util.Map;
import java.util.concurrent.ConcurrentHashMap;
import org.jspecify.annotations.Nullable;

/** The values that handlers keep between the requests of a connection, at most one of each class. Thread-safe. */
public final class ConnectionState {
    /** A value that is notified when its connection has closed and all requests have completed. */
    public interface CloseListener {
        /** Must not block. */
        void onClosed();
    }

    private final Map<Class<?>, Object> values = new ConcurrentHashMap<>();

    public <T> @Nullable T get(Class<T> type) {
        return type.cast(values.get(type));
    }

    /** Stores a value, and replaces the previous value of the same class. */
    public void put(Object value) {
        values.put(value.getClass(), value);
    }

    public void remove(Class<?> type) {
        values.remove(type);
    }

    void close() {
        for (Object value : values.values()) {
            if (value instanceof CloseListener listener) {
                listener.onClosed();
            }
        }
    }
}
