package io.millrace.broker.coordinator.group.classic;

import io.millrace.protocol.Bytes;
import java.nio.BufferUnderflowException;
import java.nio.ByteBuffer;
import java.nio.charset.StandardCharsets;
import java.util.ArrayList;
import java.util.List;
import java.util.Optional;
import java.util.function.Function;

/**
 * A reader for the subscriptions and assignments of the protocol type {@code consumer}. It reads only the leading
 * field, which is the same in all versions. Clients write these bytes, so they may be malformed. The rebalance
 * protocol never depends on them.
 */
public final class ConsumerProtocolReader {
    public static final String PROTOCOL_TYPE = "consumer";

    /** The partitions of one topic in an assignment. */
    public record AssignedTopic(String topic, List<Integer> partitions) {}

    private ConsumerProtocolReader() {}

    /** Returns the topics of a subscription, or empty if it is malformed. */
    public static Optional<List<String>> subscription(Bytes metadata) {
        return read(metadata, ConsumerProtocolReader::string);
    }

    /** Returns the partitions of an assignment, or empty if it is malformed. */
    public static Optional<List<AssignedTopic>> assignment(Bytes assignment) {
        return read(assignment, in -> new AssignedTopic(string(in), array(in, ByteBuffer::getInt)));
    }

    private static <T> Optional<List<T>> read(Bytes bytes, Function<ByteBuffer, T> element) {
        ByteBuffer in = ByteBuffer.wrap(bytes.unsafeArray(), bytes.unsafeOffset(), bytes.size());
        try {
            in.getShort(); // the version
            return Optional.of(array(in, element));
        } catch (BufferUnderflowException e) {
            return Optional.empty();
        }
    }

    private static <T> List<T> array(ByteBuffer in, Function<ByteBuffer, T> element) {
        List<T> elements = new ArrayList<>();
        for (int count = in.getInt(); count > 0; count--) {
            elements.add(element.apply(in));
        }
        return elements;
    }

    private static String string(ByteBuffer in) {
        byte[] utf8 = new byte[Short.toUnsignedInt(in.getShort())];
        in.get(utf8);
        return new String(utf8, StandardCharsets.UTF_8);
    }
}
