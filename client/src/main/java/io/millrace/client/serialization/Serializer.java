package io.millrace.client.serialization;

import io.millrace.protocol.Bytes;

/**
 * A function that converts keys or values to bytes. Implementations must be thread-safe.
 *
 * @param <T> the type to convert
 */
@FunctionalInterface
public interface Serializer<T> {
    /**
     * Converts an object to bytes. Null keys and values are written as null without calling this method.
     *
     * @param topic the record's topic
     * @param data the key or value, never null
     * @return the bytes, which must not change afterwards
     * @throws SerializationException if the object cannot be converted
     */
    Bytes serialize(String topic, T data);
}
