package io.millrace.client.serialization;

/**
 * A serializer and a deserializer for the same type. See {@link Serdes} and {@link JsonSerde}. Implementations must be
 * thread-safe.
 *
 * @param <T> the type to convert
 */
public interface Serde<T> extends Serializer<T>, Deserializer<T> {}
