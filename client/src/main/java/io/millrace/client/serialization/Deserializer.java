package io.millrace.client.serialization;

import io.millrace.protocol.Bytes;
import org.jspecify.annotations.Nullable;

/**
 * A function that converts bytes to keys or values. Implementations must be thread-safe.
 *
 * @param <T> the type to convert to
 */
@FunctionalInterface
public interface Deserializer<T> {
    /**
     * Converts bytes to an object. Null keys and values are returned as null without calling this method.
     *
     * @param topic the record's topic
     * @param data the key or value, never null
     * @return the object, or null if the bytes encode null
     * @throws SerializationException if the bytes are malformed; any other runtime exception has the same effect
     */
    @Nullable T deserialize(String topic, Bytes data);
}
