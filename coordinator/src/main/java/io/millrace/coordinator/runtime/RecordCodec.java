package io.millrace.coordinator.runtime;

import io.millrace.protocol.Bytes;
import java.io.IOException;
import java.util.Optional;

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
}
