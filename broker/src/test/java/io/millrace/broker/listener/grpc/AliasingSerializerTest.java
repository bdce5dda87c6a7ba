package io.millrace.broker.listener.grpc;

import static org.assertj.core.api.Assertions.assertThat;

import akka.grpc.internal.GrpcProtocolNative;
import akka.grpc.internal.Identity$;
import akka.util.ByteString;
import io.millrace.protocol.v1.MessageService;
import io.millrace.protocol.v1.ProduceRequest;
import java.nio.ByteBuffer;
import org.junit.jupiter.api.Test;

class AliasingSerializerTest {
    @Test
    void batchesAliasTheArrayThatTheTransportReceived() {
        byte[] payload = ProduceRequest.newBuilder()
                .setRecordBatches(com.google.protobuf.ByteString.copyFrom(new byte[1_000]))
                .build()
                .toByteArray();
        byte[] header = ByteBuffer.allocate(5).putInt(1, payload.length).array();
        ByteString frame = ByteString.fromArrayUnsafe(header).concat(ByteString.fromArrayUnsafe(payload));
        ByteString message = GrpcProtocolNative.newReader(Identity$.MODULE$)
                .decodeSingleFrame()
                .apply(frame);
        AliasingSerializer.installFor(MessageService.name);

        ProduceRequest request = MessageService.Serializers.ProduceRequestSerializer.deserialize(message);
        payload[payload.length - 1] = 1;

        assertThat(request.getRecordBatches().byteAt(999)).isOne();
    }
}
