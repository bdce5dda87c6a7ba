package io.millrace.coordinator.group.classic;

import com.google.protobuf.ByteString;
import java.nio.BufferUnderflowException;
import java.nio.ByteBuffer;
import java.nio.charset.StandardCharsets;
import java.util.ArrayList;
import java.util.Collection;
import java.util.List;
import java.util.Optional;
import java.util.function.BiPredicate;
import java.util.function.Function;

/**
 * The encoding of subscriptions and assignments in the protocol type {@code consumer}. It is used to describe groups,
 * and to share partitions with KIP-848 members. Later versions only append fields. Clients write these bytes, so they
 * may be malformed.
 */
public final class ConsumerProtocol {
    public static final String PROTOCOL_TYPE = "consumer";

    /** The partitions of one topic in an assignment. */
    public record AssignedTopic(String topic, List<Integer> partitions) {}

    private ConsumerProtocol() {}

    /** Returns the topics of a subscription, or empty if it is malformed. */
    public static Optional<List<String>> subscription(ByteString metadata) {
        return read(metadata, in -> array(in, ConsumerProtocol::string));
    }

    /** Returns the partitions of an assignment, or empty if it is malformed. */
    public static Optional<List<AssignedTopic>> assignment(ByteString assignment) {
        return read(assignment, ConsumerProtocol::partitions);
    }

    /** Returns the partitions that a subscription reports as owned, or empty if it has version 0 or is malformed. */
    public static Optional<List<AssignedTopic>> owned(ByteString metadata) {
        return read(metadata, in -> {
            array(in, ConsumerProtocol::string);
            int userDataBytes = Math.max(0, in.getInt());
            return partitions(in.position(in.position() + Math.min(userDataBytes, in.remaining())));
        });
    }

    public static boolean hasUserData(ByteString assignment) {
        return read(assignment, in -> {
                    partitions(in);
                    return in.getInt() > 0;
                })
                .orElse(false);
    }

    /** Removes partitions from an assignment, and keeps its other fields. A malformed assignment becomes empty. */
    public static ByteString without(ByteString assignment, BiPredicate<String, Integer> removed) {
        return read(assignment, in -> {
                    List<AssignedTopic> topics = partitions(in);
                    topics.forEach(one -> one.partitions().removeIf(number -> removed.test(one.topic(), number)));
                    topics.removeIf(one -> one.partitions().isEmpty());
                    byte[] kept = writeAssignment(topics).toByteArray();
                    return ByteString.copyFrom(ByteBuffer.allocate(kept.length + in.remaining())
                            .putShort(in.getShort(0))
                            .put(kept, Short.BYTES, kept.length - Short.BYTES - Integer.BYTES)
                            .put(in)
                            .flip());
                })
                .orElse(ByteString.EMPTY);
    }

    private static List<AssignedTopic> partitions(ByteBuffer buffer) {
        return array(buffer, in -> new AssignedTopic(string(in), array(in, ByteBuffer::getInt)));
    }

    public static ByteString writeSubscription(Collection<String> topics) {
        return write(
                topics.stream()
                        .map(topic -> new AssignedTopic(topic, List.of()))
                        .toList(),
                false);
    }

    public static ByteString writeAssignment(List<AssignedTopic> topics) {
        return write(topics, true);
    }

    /** Writes version 0 without user data. Topic names are ASCII. */
    private static ByteString write(List<AssignedTopic> topics, boolean withPartitions) {
        int bytesMax = 10
                + topics.stream()
                        .mapToInt(one ->
                                6 + one.topic().length() + 4 * one.partitions().size())
                        .sum();
        ByteBuffer out = ByteBuffer.allocate(bytesMax).putShort((short) 0).putInt(topics.size());
        for (AssignedTopic one : topics) {
            out.putShort((short) one.topic().length()).put(one.topic().getBytes(StandardCharsets.US_ASCII));
            if (withPartitions) {
                out.putInt(one.partitions().size());
                one.partitions().forEach(out::putInt);
            }
        }
        return ByteString.copyFrom(out.putInt(-1).flip());
    }

    private static <T> Optional<T> read(ByteString bytes, Function<ByteBuffer, T> fields) {
        ByteBuffer in = bytes.asReadOnlyByteBuffer().slice();
        try {
            in.getShort(); // the version
            return Optional.of(fields.apply(in));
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
        byte[] ascii = new byte[Short.toUnsignedInt(in.getShort())];
        in.get(ascii);
        return new String(ascii, StandardCharsets.US_ASCII);
    }
}
