package io.millrace.broker.listener.sqs;

import static org.assertj.core.api.Assertions.assertThat;

import com.google.protobuf.ByteString;
import io.millrace.protocol.Bytes;
import io.millrace.protocol.MessageIds;
import io.millrace.protocol.record.Header;
import io.millrace.protocol.record.StoredRecord;
import io.millrace.protocol.v1.Record;
import java.util.List;
import java.util.Map;
import java.util.stream.Stream;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;

class MessageCodecTest {
    private static final Bytes NOT_TEXT = Bytes.wrap(new byte[] {(byte) 0xff, 0});

    static StoredRecord stored(Record record, Header... more) {
        Stream<Header> own = record.getHeadersList().stream()
                .map(header ->
                        new Header(header.getKey(), Bytes.wrap(header.getValue().toByteArray())));
        return new StoredRecord(
                7,
                1_000,
                Bytes.wrap(record.getKey().toByteArray()),
                Bytes.wrap(record.getValue().toByteArray()),
                Stream.concat(own, Stream.of(more)).toList());
    }

    private static Header header(String name, String value) {
        return new Header(name, Bytes.utf8(value));
    }

    @Test
    void messageSurvivesItsRecord() {
        var attributes = Map.of(
                "text",
                MessageAttribute.text("ä"),
                "number",
                new MessageAttribute("Number.int", "1", null),
                "bytes",
                new MessageAttribute("Binary", null, new byte[] {'a'}));
        SqsMessage message = new SqsMessage("id", "😀", attributes, "group", "once", "Root=1", "alice", 5L);

        assertThat(MessageCodec.decode(stored(MessageCodec.encode(message, 1)), 1, 0))
                .usingRecursiveComparison()
                .isEqualTo(message);
    }

    @ParameterizedTest
    @CsvSource({"/wA=, ff00", "/wA, 2f7741", "YQ==, 59513d3d", "?, 3f"})
    void markedBodyIsDecodedOnlyIfItIsReceivedUnchanged(String body, String valueInHex) {
        var marker = Map.of(MessageCodec.ENCODING_ATTRIBUTE, MessageAttribute.text("base64"));
        SqsMessage message = new SqsMessage("id", body, marker, null, null, null, "alice", 5L);

        Record record = MessageCodec.encode(message, 1);

        assertThat(record.getValue()).isEqualTo(ByteString.fromHex(valueInHex));
        assertThat(MessageCodec.decode(stored(record), 1, 0))
                .usingRecursiveComparison()
                .isEqualTo(message);
    }

    @Test
    void fifoMessageKeepsItsIdsAsADeadLetter() {
        Record record = MessageCodec.encode(new SqsMessage(null, "x", Map.of(), "g", null, null, null, null), 1);
        StoredRecord letter = stored(
                record,
                header("__dlq.errors.partition", "2"),
                header("__dlq.errors.offset", "3"),
                header("__dlq.original.sqs:deduplication-id", "once"));

        SqsMessage message = MessageCodec.decode(letter, 9, 0);

        assertThat(message.id()).isEqualTo(MessageIds.at(1, 2, 3));
        assertThat(message.deduplicationId()).isNull();
        assertThat(message.attributes()).isEmpty();
    }

    @Test
    void recordOfAnotherProtocolBecomesAValidMessage() {
        List<Header> headers = List.of(
                header("twice", "1"),
                header("twice", "2"),
                new Header("bytes", NOT_TEXT),
                header("no name", "x"),
                header("empty", ""),
                new Header("null", null),
                header("sqs:message-id", "not a token"),
                header("sqs:deduplication-id", "x".repeat(129)),
                header("sqs:trace-header", "x".repeat(1_025)),
                header("lie", "x"),
                header("sqs:type:lie", "Number"));

        SqsMessage message = MessageCodec.decode(new StoredRecord(7, 1_000, NOT_TEXT, NOT_TEXT, headers), 1, 0);

        var attributes = Map.of(
                "twice",
                MessageAttribute.text("2"),
                "bytes",
                new MessageAttribute("Binary", null, NOT_TEXT.toByteArray()),
                "lie",
                new MessageAttribute("Binary", null, new byte[] {'x'}),
                "millrace.body.encoding",
                MessageAttribute.text("base64"));
        assertThat(message)
                .usingRecursiveComparison()
                .isEqualTo(new SqsMessage(
                        MessageIds.at(1, 0, 7), "/wA=", attributes, "/wA=", null, null, SqsQueue.ACCOUNT, 1_000L));
        assertThat(MessageCodec.decode(new StoredRecord(0, 0, null, null, List.of()), 1, 0)
                        .body())
                .isEmpty();
    }
}
