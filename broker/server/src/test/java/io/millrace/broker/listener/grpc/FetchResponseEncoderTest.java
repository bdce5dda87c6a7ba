package io.millrace.broker.listener.grpc;

import io.millrace.requests.memory.OutboundResponse;
import io.millrace.protocol.v1.FetchStreamResponse;
import io.millrace.protocol.v1.FetchResponse;
import io.millrace.broker.listener.grpc.transport.FileResponses;
import io.millrace.raft.log.storage.FileStorage;
import io.millrace.raft.log.LogFixtures;
import io.millrace.raft.log.SegmentedLog;
import io.millrace.raft.log.FileSlice;
import java.nio.file.Path;
import java.io.IOException;
import org.junit.jupiter.api.io.TempDir;
import org.junit.jupiter.api.Test;
import static org.assertj.core.api.Assertions.assertThat;
class FetchResponseEncoderTest {
/** The client gets this message if the segment is deleted before it is sent, and must not skip the records. */
@Test
void messageWithoutTheRecordsContinuesAtTheRequestedOffset(@TempDir Path directory) throws IOException {
try (SegmentedLog log = LogFixtures.withLargeEntries(FileStorage.in(directory))) {
FileSlice slice = log.slice(1, 5, 1 << 20).orElseThrow();
var response = new OutboundResponse<>(continuingAt(slice.nextOffset()), slice, () -> {});

assertThat(FetchResponseEncoder.announce(response, 1, new FileResponses()).message()).isEqualTo(continuingAt(1));
}
}

private static FetchStreamResponse continuingAt(long offset) {
return FetchStreamResponse.newBuilder().setCorrelationId(7).setResponse(FetchResponse.newBuilder().setHighWatermark(100).setNextOffset(offset)).build();
}
}
