package io.millrace.broker.coordinator.group.classic;

import io.millrace.protocol.Bytes;
import java.nio.BufferUnderflowException;
import java.nio.ByteBuffer;
import java.nio.charset.StandardCharsets;
import java.util.ArrayList;
import java.util.Collection;
import java.util.List;
import java.util.Optional;
import java.util.function.Function;

/**
 * The encoding of subscriptions and assignments in the protocol type {@code consumer}. It is used to describe groups,
 * never to rebalance them. Only the leading field is read, which is the same in all versions. Clients write these
 * bytes, so they may be malformed.
 */
public final class ConsumerProtocol {
    public static final String PROTOCOL_TYPE = "consumer";

    /** The partitions of one topic in an assignment. */
    public record AssignedTopic(String topic, List<Integer> partitions) {}

    private ConsumerProtocol() {}

    /** Returns the topics of a subscription, or empty if it is malformed. */
    public static Optional<List<String>> subscription(Bytes metadata) {
        return read(metadata, ConsumerProtocol::string);
    }

    /** Returns the partitions of an assignment, or empty if it is malformed. */
    public static Optional<List<AssignedTopic>> assignment(Bytes assignment) {
        return read(assignment, in -> new AssignedTopic(string(in), array(in, ByteBuffer::getInt)));
    }

    public static Bytes writeSubscription(Collection<String> topics) {
        return write(
                topics.stream()
                        .map(topic -> new AssignedTopic(topic, List.of()))
                        .toList(),
                false);
    }

    public static Bytes writeAssignment(List<AssignedTopic> topics) {
        return write(topics, true);
    }

    /** Writes version 0 without user data. Topic names are ASCII. */
    private static Bytes write(List<AssignedTopic> topics, boolean withPartitions) {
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
        return Bytes.wrap(out.putInt(-1).flip());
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
