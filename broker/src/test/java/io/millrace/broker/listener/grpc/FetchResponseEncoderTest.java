package io.millrace.broker.listener.grpc;

import static org.assertj.core.api.Assertions.assertThat;

import io.millrace.broker.listener.grpc.transport.FileResponses;
import io.millrace.protocol.v1.FetchResponse;
import io.millrace.protocol.v1.FetchStreamResponse;
import io.millrace.raft.log.FileSlice;
import io.millrace.raft.log.LogFixtures;
import io.millrace.raft.log.SegmentedLog;
import io.millrace.raft.log.storage.FileStorage;
import io.millrace.requests.memory.OutboundResponse;
import java.io.IOException;
import java.nio.file.Path;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

class FetchResponseEncoderTest {
    /** The client gets this message if the segment is deleted before it is sent, and must not skip the records. */
    @Test
    void messageWithoutTheRecordsContinuesAtTheRequestedOffset(@TempDir Path directory) throws IOException {
        try (SegmentedLog log = LogFixtures.withLargeEntries(FileStorage.in(directory))) {
            FileSlice slice = log.slice(1, 5, 1 << 20).orElseThrow();
            var response = new OutboundResponse<>(continuingAt(slice.nextOffset()), slice, () -> {});

            assertThat(FetchResponseEncoder.announce(response, 1, new FileResponses())
                            .message())
                    .isEqualTo(continuingAt(1));
        }
    }

    private static FetchStreamResponse continuingAt(long offset) {
        return FetchStreamResponse.newBuilder()
                .setCorrelationId(7)
                .setResponse(FetchResponse.newBuilder().setHighWatermark(100).setNextOffset(offset))
                .build();
    }
}
