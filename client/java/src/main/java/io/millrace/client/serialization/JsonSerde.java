package io.millrace.client.serialization;

import com.fasterxml.jackson.core.type.TypeReference;
import com.fasterxml.jackson.databind.DeserializationFeature;
import com.fasterxml.jackson.databind.JavaType;
import com.fasterxml.jackson.databind.ObjectMapper;
import com.fasterxml.jackson.databind.ObjectReader;
import com.fasterxml.jackson.databind.ObjectWriter;
import io.millrace.protocol.Bytes;
import java.io.IOException;
import org.jspecify.annotations.Nullable;

/**
 * A serde for JSON. It uses Jackson, which is an optional dependency of the client: an application that uses this class
 * must add {@code com.fasterxml.jackson.core:jackson-databind} itself. Thread-safe.
 *
 * @param <T> the type to convert
 */
public final class JsonSerde<T> implements Serde<T> {
    private final ObjectReader reader;
    private final ObjectWriter writer;

    private JsonSerde(ObjectMapper mapper, JavaType type) {
        this.reader = mapper.readerFor(type);
        this.writer = mapper.writerFor(type);
    }

    /**
     * Creates a serde with a default mapper. It ignores unknown properties, so that producers can add fields, and it
     * rejects content after the JSON value.
     *
     * @param <T> the type to convert
     * @param type the class of the keys or values
     * @return a serde that reads and writes UTF-8 JSON
     */
    public static <T> JsonSerde<T> of(Class<T> type) {
        ObjectMapper mapper = new ObjectMapper()
                .disable(DeserializationFeature.FAIL_ON_UNKNOWN_PROPERTIES)
                .enable(DeserializationFeature.FAIL_ON_TRAILING_TOKENS);
        return of(mapper, type);
    }

    /**
     * Creates a serde with the application's mapper.
     *
     * @param <T> the type to convert
     * @param mapper a fully configured mapper
     * @param type the class of the keys or values
     * @return a serde that reads and writes UTF-8 JSON
     */
    public static <T> JsonSerde<T> of(ObjectMapper mapper, Class<T> type) {
        return new JsonSerde<>(mapper, mapper.constructType(type));
    }

    /**
     * Creates a serde for a generic type, such as {@code List<Order>}.
     *
     * @param <T> the type to convert
     * @param mapper a fully configured mapper
     * @param type the type of the keys or values
     * @return a serde that reads and writes UTF-8 JSON
     */
    public static <T> JsonSerde<T> of(ObjectMapper mapper, TypeReference<T> type) {
        return new JsonSerde<>(mapper, mapper.constructType(type));
    }

    @Override
    public Bytes serialize(String topic, T data) {
        try {
            return Bytes.wrap(writer.writeValueAsBytes(data));
        } catch (IOException e) {
            throw new SerializationException("Cannot write JSON for topic '" + topic + "': " + e.getMessage(), e);
        }
    }

    @Override
    public @Nullable T deserialize(String topic, Bytes data) {
        try {
            return reader.readValue(data.unsafeArray(), data.unsafeOffset(), data.size());
        } catch (IOException e) {
            throw new SerializationException("Cannot read JSON: " + e.getMessage(), e);
        }
    }
}
