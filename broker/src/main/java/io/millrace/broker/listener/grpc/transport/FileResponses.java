package io.millrace.broker.listener.grpc.transport;

import akka.http.javadsl.model.AttributeKey;
import io.millrace.raft.log.FileSlice;
import java.nio.ByteBuffer;
import java.util.Optional;
import java.util.Queue;
import java.util.concurrent.ConcurrentLinkedQueue;

/**
 * The responses of one stream whose records are still in a segment file (docs/dev/requests.md#reads-from-files).
 *
 * <p>Akka gRPC can carry only bytes on the heap. For such a response, the service therefore emits a valid message
 * without records, and adds the complete response here. The transport sends the complete response, or the message
 * without records if the file cannot be opened. Thread-safe, for one producer and one consumer.
 */
public final class FileResponses {
    /** The attribute of the HTTP response that passes an instance to the transport. */
    public static final AttributeKey<FileResponses> KEY = AttributeKey.create("file-responses", FileResponses.class);

    /**
     * A message that ends with bytes from a file.
     *
     * @param head the encoded message up to these bytes
     * @param tail a slice that is not open yet
     */
    public record Replacement(ByteBuffer head, FileSlice tail) {}

    /** One element for each message on the way from the service to the transport. Backpressure bounds them. */
    private final Queue<Optional<Replacement>> replacements = new ConcurrentLinkedQueue<>();

    /** Announces the next message. A service must call this for every message of its stream, or for none. */
    public void add(Optional<Replacement> replacement) {
        replacements.add(replacement);
    }

    /** Returns the replacement of the next message. */
    Optional<Replacement> take() {
        return replacements.isEmpty() ? Optional.empty() : replacements.remove();
    }
}
