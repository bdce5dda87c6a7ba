package io.millrace.broker.listener.sqs;

import com.google.common.base.Strings;
import com.google.common.primitives.Ints;
import com.google.common.primitives.Longs;
import com.google.protobuf.ByteString;
import io.millrace.protocol.Base64Text;
import io.millrace.protocol.Bytes;
import io.millrace.protocol.FifoTopics;
import io.millrace.protocol.MessageIds;
import io.millrace.protocol.record.StoredRecord;
import io.millrace.protocol.v1.Record;
import java.util.Base64;
import java.util.HashMap;
import java.util.Map;
import java.util.Optional;
import java.util.TreeMap;
import org.jspecify.annotations.Nullable;

/**
 * The mapping between messages and records. The body is the value, the message group is the key, and each attribute is
 * a header with its name. The names of all other headers contain a colon, which the name of an attribute cannot.
 */
final class MessageCodec {
    static final String DEDUPLICATION_ID = FifoTopics.DEDUPLICATION_HEADER;

    /** Follows the message group in an id that is compared only within its group. SQS allows it in neither. */
    static final char SCOPE_SEPARATOR = ' ';

    /** The attribute that marks a body as the Base64 form of a value that is not valid text. */
    static final String ENCODING_ATTRIBUTE = "millrace.body.encoding";

    private static final String BASE64 = "base64";

    private static final String TRACE_HEADER = "sqs:trace-header";
    private static final String SENDER_ID = "sqs:sender-id";

    /** Followed by the name of an attribute whose data type is not plain {@code String}. */
    private static final String TYPE_PREFIX = "sqs:type:";

    /** The headers that a share group adds to a dead letter. They are not attributes of the sender. */
    static final String DEAD_LETTER_PREFIX = "__dlq.";

    private MessageCodec() {}

    static Record encode(SqsMessage message, long topicId) {
        Optional<byte[]> binary = binaryValue(message.body(), message.attributes());
        Record.Builder record = Record.newBuilder()
                .setValue(binary.map(ByteString::copyFrom).orElseGet(() -> ByteString.copyFromUtf8(message.body())));
        if (message.groupId() != null) {
            record.setKey(ByteString.copyFromUtf8(message.groupId()));
        }
        message.attributes().forEach((name, attribute) -> {
            if (binary.isPresent() && name.equals(ENCODING_ATTRIBUTE)) {
                return;
            }
            record.addHeadersBuilder().setKey(name).setValue(ByteString.copyFrom(attribute.bytes()));
            if (!attribute.type().equals(MessageAttribute.STRING)) {
                addHeader(record, TYPE_PREFIX + name, attribute.type());
            }
        });
        addHeader(record, MessageIds.ID_HEADER, message.id());
        addHeader(record, MessageIds.TOPIC_ID_HEADER, message.id() == null ? topicId : null);
        addHeader(record, DEDUPLICATION_ID, message.deduplicationId());
        addHeader(record, TRACE_HEADER, message.traceHeader());
        addHeader(record, SENDER_ID, message.senderId());
        addHeader(record, MessageIds.SENT_MILLIS_HEADER, message.sentMillis());
        return record.build();
    }

    /**
     * Returns the value of a record that {@link #decode} would deliver as Base64 with this body, or empty for any other
     * message. A binary record that a worker sends back thus keeps its bytes and its size.
     */
    static Optional<byte[]> binaryValue(String body, Map<String, MessageAttribute> attributes) {
        MessageAttribute marker = attributes.get(ENCODING_ATTRIBUTE);
        if (marker == null || !marker.type().equals(MessageAttribute.STRING) || !BASE64.equals(marker.stringValue())) {
            return Optional.empty();
        }
        try {
            return Optional.of(Base64Text.decode(body))
                    .filter(value ->
                            MessageText.decode(value).isEmpty() && base64(value).equals(body));
        } catch (IllegalArgumentException notBase64) {
            return Optional.empty();
        }
    }

    private static void addHeader(Record.Builder record, String name, @Nullable Object value) {
        if (value != null) {
            record.addHeadersBuilder().setKey(name).setValue(ByteString.copyFromUtf8(value.toString()));
        }
    }

    /**
     * Converts any record, also one from another protocol. The id, the sender and the time of the result are never
     * null. Of several headers with one name, the last counts. A header that SQS would refuse in a message that is
     * sent back is left out.
     */
    static SqsMessage decode(StoredRecord record, long topicId, int partition) {
        Map<String, byte[]> headers = new HashMap<>();
        record.headers().forEach(header -> headers.put(header.key(), bytesOf(header.value())));
        Map<String, MessageAttribute> attributes = new TreeMap<>();
        headers.forEach((name, value) -> {
            if (value.length > 0 && MessageAttribute.isValidName(name) && !name.startsWith(DEAD_LETTER_PREFIX)) {
                attributes.put(name, attribute(text(headers, TYPE_PREFIX + name), value));
            }
        });

        byte[] value = bytesOf(record.value());
        Optional<String> body = MessageText.decode(value);
        if (body.isEmpty()) {
            attributes.put(ENCODING_ATTRIBUTE, MessageAttribute.text(BASE64));
        }
        byte[] key = bytesOf(record.key());
        return new SqsMessage(
                MessageIds.of(record, topicId, partition),
                body.orElseGet(() -> base64(value)),
                attributes,
                key.length == 0 ? null : MessageText.decode(key).orElseGet(() -> base64(key)),
                deduplicationId(headers).orElse(null),
                text(headers, TRACE_HEADER).filter(MessageText::isTraceHeader).orElse(null),
                text(headers, SENDER_ID).orElse(SqsQueue.ACCOUNT),
                number(headers, MessageIds.SENT_MILLIS_HEADER).orElse(record.timestampMillis()));
    }

    /**
     * A dead letter has none, so that it is received with its message id instead, as in SQS. With the original id, its
     * source would drop it as a duplicate when it is sent back.
     */
    private static Optional<String> deduplicationId(Map<String, byte[]> headers) {
        return text(headers, DEDUPLICATION_ID)
                .filter(id -> !headers.containsKey(DEAD_LETTER_PREFIX + "errors.topic"))
                .map(id -> id.substring(id.indexOf(SCOPE_SEPARATOR) + 1))
                .filter(MessageText::isToken);
    }

    /** Returns the queue that a dead letter came from, or empty for any other record. */
    static Optional<String> deadLetterSource(StoredRecord record) {
        return deadLetterHeader(record, "topic");
    }

    /** Returns how often a dead letter was delivered in the queue that it came from, or 0 for any other record. */
    static int earlierDeliveries(StoredRecord record) {
        return Math.max(
                0,
                deadLetterHeader(record, "delivery.count").map(Ints::tryParse).orElse(0));
    }

    private static Optional<String> deadLetterHeader(StoredRecord record, String name) {
        return record.headers().stream()
                .filter(header -> header.key().equals(DEAD_LETTER_PREFIX + "errors." + name))
                .findFirst()
                .flatMap(header -> MessageText.decode(bytesOf(header.value())));
    }

    /** Returns the {@code SequenceNumber} of a FIFO message. It has SQS's 20 digits, so it also sorts as text. */
    static String sequenceNumber(long offset) {
        return "1" + Strings.padStart(Long.toString(offset), 19, '0');
    }

    /** A value that does not fit its declared type is delivered as plain binary data. */
    private static MessageAttribute attribute(Optional<String> declaredType, byte[] value) {
        String type = declaredType.orElse(MessageAttribute.STRING);
        MessageAttribute declared = type.startsWith(MessageAttribute.BINARY)
                ? new MessageAttribute(type, null, value)
                : new MessageAttribute(type, MessageText.decode(value).orElse(null), null);
        return declared.problem().isEmpty() ? declared : new MessageAttribute(MessageAttribute.BINARY, null, value);
    }

    private static Optional<String> text(Map<String, byte[]> headers, String name) {
        return Optional.ofNullable(headers.get(name))
                .filter(value -> value.length > 0)
                .flatMap(MessageText::decode);
    }

    private static Optional<Long> number(Map<String, byte[]> headers, String name) {
        return text(headers, name).map(Longs::tryParse);
    }

    private static byte[] bytesOf(@Nullable Bytes bytes) {
        return bytes == null ? new byte[0] : bytes.toByteArray();
    }

    private static String base64(byte[] bytes) {
        return Base64.getEncoder().encodeToString(bytes);
    }
}
