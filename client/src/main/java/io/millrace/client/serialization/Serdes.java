package io.millrace.client.serialization;

import io.millrace.protocol.Bytes;
import java.nio.charset.CharacterCodingException;
import java.nio.charset.StandardCharsets;

/** The built-in serializers that need no other library. All are thread-safe. For JSON, see {@link JsonSerde}. */
public final class Serdes {
    private Serdes() {}

    /**
     * Returns the serde for byte arrays. It copies them, so the application may reuse an array after sending it.
     *
     * @return a serde that leaves the content unchanged
     */
    public static Serde<byte[]> bytes() {
        return new ByteArraySerde();
    }

    /**
     * Returns the serde for strings in UTF-8. Deserialization fails for malformed input instead of replacing it.
     *
     * @return a serde that writes the same bytes as Kafka's {@code StringSerializer}
     */
    public static Serde<String> string() {
        return new StringSerde();
    }

    private static final class ByteArraySerde implements Serde<byte[]> {
        @Override
        public Bytes serialize(String topic, byte[] data) {
            return Bytes.wrap(data.clone());
        }

        @Override
        public byte[] deserialize(String topic, Bytes data) {
            return data.toByteArray();
        }
    }

    private static final class StringSerde implements Serde<String> {
        @Override
        public Bytes serialize(String topic, String data) {
            return Bytes.utf8(data);
        }

        @Override
        public String deserialize(String topic, Bytes data) {
            try {
                return StandardCharsets.UTF_8
                        .newDecoder()
                        .decode(data.asByteBuffer())
                        .toString();
            } catch (CharacterCodingException e) {
                throw new SerializationException("The data is not valid UTF-8", e);
            }
        }
    }
}
