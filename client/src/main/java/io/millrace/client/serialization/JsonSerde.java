package io.millrace.client.serialization;

import com.fasterxml.jackson.core.type.TypeReference;
import com.fasterxml.jackson.databind.DeserializationFeature;
import com.fasterxml.jackson.databind.JavaType;
import com.fasterxml.jackson.databind.ObjectMapper;
import com.fasterxml.jackson.databind.ObjectReader;
import com.fasterxml.jackson.databind.ObjectWriter;
import com.fasterxml.jackson.databind.SerializationFeature;
import io.millrace.protocol.Bytes;
import java.io.IOException;
import java.util.List;
import org.jspecify.annotations.Nullable;

/**
 * A serde for JSON. It uses Jackson, which is an optional dependency of the client: an application that uses this class
 * must add {@code com.fasterxml.jackson.core:jackson-databind} itself. For {@code java.time} and {@code Optional},
 * it also adds {@code jackson-datatype-jsr310} and {@code jackson-datatype-jdk8}. Thread-safe.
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
     * Creates a serde with the {@linkplain #newDefaultMapper default mapper}.
     *
     * @param <T> the type to convert
     * @param type the class of the keys or values
     * @return a serde that reads and writes UTF-8 JSON
     */
    public static <T> JsonSerde<T> of(Class<T> type) {
        return of(newDefaultMapper(), type);
    }

    /**
     * Creates the default mapper. It ignores unknown properties, so that producers can add fields, and it rejects
     * content after the JSON value. It writes {@code java.time} values in ISO 8601, and an empty {@code Optional} as
     * null.
     *
     * @return a new mapper, which the caller may configure further
     */
    public static ObjectMapper newDefaultMapper() {
        ObjectMapper mapper = new ObjectMapper()
                .disable(SerializationFeature.WRITE_DATES_AS_TIMESTAMPS)
                .disable(SerializationFeature.WRITE_DURATIONS_AS_TIMESTAMPS)
                .disable(DeserializationFeature.ADJUST_DATES_TO_CONTEXT_TIME_ZONE)
                .disable(DeserializationFeature.FAIL_ON_UNKNOWN_PROPERTIES)
                .enable(DeserializationFeature.FAIL_ON_TRAILING_TOKENS);
        // Not findAndRegisterModules, with which an unrelated dependency could change the format of records.
        for (String name : List.of("jsr310.JavaTimeModule", "jdk8.Jdk8Module")) {
            try {
                mapper.registerModule(Class.forName("com.fasterxml.jackson.datatype." + name)
                        .asSubclass(com.fasterxml.jackson.databind.Module.class)
                        .getConstructor()
                        .newInstance());
            } catch (ReflectiveOperationException e) {
                // If a value needs the missing module, Jackson's error names the dependency to add.
            }
        }
        return mapper;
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
