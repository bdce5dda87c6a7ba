package io.millrace.requests.request;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import com.google.protobuf.ByteString;
import com.google.protobuf.Message;
import io.millrace.errors.ApiException;
import io.millrace.protocol.v1.CreateTopicRequest;
import io.millrace.protocol.v1.Error;
import io.millrace.protocol.v1.FetchRequest;
import io.millrace.protocol.v1.GetMetadataRequest;
import io.millrace.protocol.v1.HeartbeatRequest;
import io.millrace.protocol.v1.ProduceRequest;
import io.millrace.protocol.v1.ProduceStreamRequest;
import io.millrace.protocol.v1.Record;
import io.millrace.protocol.v1.TopicPartitions;
import java.nio.ByteBuffer;
import java.util.Arrays;
import java.util.Collections;
import java.util.HexFormat;
import org.junit.jupiter.api.Test;

class RequestParserTest {
    private static Message parse(Message request) {
        return RequestParser.parse(request, ByteBuffer.wrap(request.toByteArray()));
    }

    private static void assertRejected(Message prototype, byte[] encoded, String field, String problem) {
        assertThatThrownBy(() -> RequestParser.parse(prototype, ByteBuffer.wrap(encoded)))
                .isInstanceOfSatisfying(
                        ApiException.class,
                        thrown -> assertThat(thrown.error().describe().message())
                                .startsWith(field + ": ")
                                .contains(problem));
    }

    private static void assertRejected(Message request, String field) {
        assertRejected(request, request.toByteArray(), field, "more than");
    }

    @Test
    void scanStopsAtTheLimitBeforeAnythingIsParsed() {
        // A million empty partitions, and then a malformed field, which a scan of the whole request would report.
        byte[] attack = HexFormat.of().parseHex("4200".repeat(1_000_000) + "42ff");

        assertRejected(FetchRequest.getDefaultInstance(), attack, "partitions", "more than 20000 entries");
    }

    @Test
    void recordsAreAcceptedUpToTheirLimit() {
        ProduceRequest.Builder request = ProduceRequest.newBuilder();
        request.getRecordsBuilder()
                .addAllRecords(Collections.nCopies(RequestParser.SMALL_ELEMENTS_MAX, Record.getDefaultInstance()));
        assertThat(parse(request.build())).isEqualTo(request.build());

        request.getRecordsBuilder().addRecords(Record.getDefaultInstance());
        assertRejected(ProduceStreamRequest.newBuilder().setRequest(request).build(), "records");
    }

    @Test
    void encodedBatchesAreOpaque() {
        ProduceRequest request = ProduceRequest.newBuilder()
                .setRecordBatches(ByteString.fromHex("0a00".repeat(1_000_000)))
                .build();

        assertThat(parse(request)).isEqualTo(request);
    }

    @Test
    void limitAppliesToTheSumOfNestedLists() {
        TopicPartitions owned = TopicPartitions.newBuilder()
                .addAllPartitions(Collections.nCopies(1_000, 0))
                .build();

        assertRejected(
                HeartbeatRequest.newBuilder()
                        .addAllOwned(Collections.nCopies(101, owned))
                        .build(),
                "partitions");
    }

    @Test
    void stringsAndMapEntriesAreCounted() {
        assertRejected(
                GetMetadataRequest.newBuilder()
                        .addAllTopics(Collections.nCopies(20_001, ""))
                        .build(),
                "topics");
        assertRejected(
                CreateTopicRequest.getDefaultInstance(),
                HexFormat.of().parseHex("2200".repeat(20_001)),
                "settings",
                "more than");
    }

    @Test
    void unknownFieldsAreToleratedUpToTheirLimit() {
        FetchRequest type = FetchRequest.getDefaultInstance();
        assertThat(RequestParser.parse(type, ByteBuffer.wrap(HexFormat.of().parseHex("f80700"))))
                .isEqualTo(type);

        assertRejected(type, HexFormat.of().parseHex("f80700".repeat(10_001)), "message", "unknown fields");
        // Protobuf treats a known field with the wrong wire type as unknown.
        assertRejected(type, HexFormat.of().parseHex("4000".repeat(10_001)), "message", "unknown fields");
        assertRejected(type, HexFormat.of().parseHex("fb07fc07"), "message", "groups");
    }

    @Test
    void paddedRequestDoesNotRetainItsBuffer() {
        ProduceRequest padding = ProduceRequest.newBuilder()
                .setRecordBatches(ByteString.copyFrom(new byte[10_000]))
                .build();
        ProduceRequest request = ProduceRequest.newBuilder()
                .setRecordBatches(ByteString.copyFromUtf8("the last value of a field wins"))
                .build();
        byte[] encoded = padding.toByteString().concat(request.toByteString()).toByteArray();

        ProduceRequest parsed = RequestParser.parse(request, ByteBuffer.wrap(encoded));
        Arrays.fill(encoded, (byte) 0);

        assertThat(parsed).isEqualTo(request);
    }

    @Test
    void nestingIsLimited() {
        Error.Builder error = Error.newBuilder();
        Error.Builder innermost = error;
        for (int i = 0; i < RequestParser.DEPTH_MAX; i++) {
            innermost = innermost.getRejectionsBuilder().addFirstBuilder().getErrorBuilder();
        }

        assertRejected(error.build(), "message");
    }
}
