package io.millrace.protocol.protobuf;

import static org.assertj.core.api.Assertions.assertThat;

import com.google.protobuf.ByteString;
import com.google.protobuf.InvalidProtocolBufferException;
import com.google.protobuf.UnsafeByteOperations;
import io.millrace.protocol.v1.FetchResponse;
import io.millrace.protocol.v1.FetchStreamResponse;
import io.millrace.protocol.v1.ProduceRequest;
import io.millrace.protocol.v1.ProduceStreamRequest;
import io.millrace.protocol.v1.Record;
import java.io.ByteArrayOutputStream;
import java.nio.ByteBuffer;
import java.util.List;
import java.util.Random;
import org.junit.jupiter.api.Test;

class ByteStringsTest {
    private final byte[] log = new byte[5_000];

    ByteStringsTest() {
        new Random(1).nextBytes(log);
    }

    private static byte[] joined(List<ByteBuffer> pieces) {
        ByteArrayOutputStream all = new ByteArrayOutputStream();
        pieces.forEach(piece -> all.write(piece.array(), piece.arrayOffset() + piece.position(), piece.remaining()));
        return all.toByteArray();
    }

    @Test
    void encodedPiecesMatchProtobufOutput() throws InvalidProtocolBufferException {
        for (int size : new int[] {0, 1, 127, 128, 480, 500, 511, 512, 513, 1_000, 4_000}) {
            ByteString one = UnsafeByteOperations.unsafeWrap(log, 50, size);
            FetchStreamResponse response = FetchStreamResponse.newBuilder()
                    .setCorrelationId(300)
                    .setResponse(FetchResponse.newBuilder()
                            .setRecordBatches(one.concat(UnsafeByteOperations.unsafeWrap(log, 0, 700)))
                            .addRecords(Record.newBuilder().setOffset(4).setValue(one))
                            .setHighWatermark(1L << 40))
                    .build();
            assertThat(joined(ByteStrings.encode(response))).isEqualTo(response.toByteArray());
            assertThat(ByteStrings.parseAliased(FetchStreamResponse.parser(), joined(ByteStrings.encode(response))))
                    .isEqualTo(response);
        }
        assertThat(ByteStrings.encode(FetchResponse.getDefaultInstance())).isEmpty();
    }

    @Test
    void largeFieldIsNotCopied() {
        ProduceStreamRequest request = ProduceStreamRequest.newBuilder()
                .setCorrelationId(1)
                .setRequest(ProduceRequest.newBuilder()
                        .setTopic("orders")
                        .setRecordBatches(UnsafeByteOperations.unsafeWrap(log)))
                .build();
        List<ByteBuffer> pieces = ByteStrings.encode(request);
        log[4_500] ^= 1;
        // the pieces reflect the change to the source array
        assertThat(joined(pieces)).isEqualTo(request.toByteArray());
        assertThat(pieces).anyMatch(piece -> piece.remaining() > 4_000);
    }
}
