package io.millrace.coordinator.runtime;

import com.google.protobuf.Message;
import io.millrace.protocol.Bytes;
import java.io.IOException;
import java.util.Optional;
import java.util.function.Consumer;

/** The log format of a coordinator's records. The log record's key names the state that its value changes. */
public interface RecordCodec<R> {
    /** Returns the key that the record belongs to, such as the name of a group. */
    String key(R record);

    Bytes encode(R record);

    /**
     * Decodes a value. Returns empty if it is well-formed, but of a type that a later version has added.
     *
     * @throws IOException if the value is malformed
     */
    Optional<R> decode(String key, Bytes value) throws IOException;

    /** Returns the record to replay in place of a malformed one. It marks the key's state as incomplete. */
    R damaged(String key);

    /**
     * Returns the codec for values that consist of one {@code oneof}.
     *
     * @param damaged the value that marks a key's state as incomplete
     * @param validator throws an unchecked exception for a value that cannot be replayed
     */
    static <M extends Message> RecordCodec<KeyedRecord<M>> of(M damaged, Consumer<M> validator) {
        return new RecordCodec<>() {
            @Override
            public String key(KeyedRecord<M> record) {
                return record.key();
            }

            @Override
            public Bytes encode(KeyedRecord<M> record) {
                return Bytes.wrap(record.value().toByteArray());
            }

            @Override
            @SuppressWarnings("unchecked")
            public Optional<KeyedRecord<M>> decode(String key, Bytes value) throws IOException {
                if (value.isEmpty()) {
                    throw new IOException("the record is empty");
                }
                M stored = (M)
                        damaged.getParserForType().parseFrom(value.unsafeArray(), value.unsafeOffset(), value.size());
                if (!stored.hasOneof(stored.getDescriptorForType().getOneofs().get(0))) {
                    // A later type is a field with a new number. A known number with another wire type is malformed.
                    for (int number : stored.getUnknownFields().asMap().keySet()) {
                        if (stored.getDescriptorForType().findFieldByNumber(number) != null) {
                            throw new IOException("the record has no valid type");
                        }
                    }
                    return Optional.empty();
                }
                validator.accept(stored);
                return Optional.of(new KeyedRecord<>(key, stored));
            }

            @Override
            public KeyedRecord<M> damaged(String key) {
                return new KeyedRecord<>(key, damaged);
            }
        };
    }
}
