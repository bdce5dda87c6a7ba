package io.millrace.broker.operations;

import static org.assertj.core.api.Assertions.assertThatThrownBy;

import io.grpc.Metadata;
import io.grpc.stub.MetadataUtils;
import io.millrace.broker.SingleBrokerTestBase;
import io.millrace.protocol.ClientIdHeader;
import java.util.List;
import java.util.Map;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;

@Tag("slow")
class ClientIdHeaderTest extends SingleBrokerTestBase {
    @Test
    void invalidClientIdFailsTheCall() {
        String topic = newTopicWith(Map.of());
        produceAs("x".repeat(249), topic);
        for (String id : List.of("x".repeat(250), "a b")) {
            assertThatThrownBy(() -> produceAs(id, topic))
                    .hasMessageContainingAll("INVALID_ARGUMENT", ClientIdHeader.NAME);
        }
    }

    private static void produceAs(String clientId, String topic) {
        Metadata headers = new Metadata();
        headers.put(Metadata.Key.of(ClientIdHeader.NAME, Metadata.ASCII_STRING_MARSHALLER), clientId);
        messages.withInterceptors(MetadataUtils.newAttachHeadersInterceptor(headers))
                .produce(records(topic, 0, value("a")));
    }
}
