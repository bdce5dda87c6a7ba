package io.millrace.broker.operations;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import io.grpc.Metadata;
import io.grpc.stub.MetadataUtils;
import io.millrace.broker.SingleBrokerTestBase;
import io.millrace.protocol.ClientIdHeader;
import io.millrace.protocol.v1.AlterQuotaRequest;
import io.millrace.protocol.v1.ProduceResponse;
import io.millrace.protocol.v1.QuotaClient;
import io.millrace.protocol.v1.SecurityServiceGrpc;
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

    /** If the quota applied, the second write would wait for hours. */
    @Test
    void clientIdSelectsNoQuota() {
        String topic = newTopicWith(Map.of());
        var _ = SecurityServiceGrpc.newBlockingStub(broker.channel())
                .alterQuota(AlterQuotaRequest.newBuilder()
                        .setClient(QuotaClient.newBuilder().setClientId("importer"))
                        .setProduceBytesPerSecond(1)
                        .build());

        for (int i = 0; i < 2; i++) {
            assertThat(produceAs("importer", topic).getThrottleMillis()).isZero();
        }
    }

    private static ProduceResponse produceAs(String clientId, String topic) {
        Metadata headers = new Metadata();
        headers.put(Metadata.Key.of(ClientIdHeader.NAME, Metadata.ASCII_STRING_MARSHALLER), clientId);
        return messages.withInterceptors(MetadataUtils.newAttachHeadersInterceptor(headers))
                .produce(records(topic, 0, value("a".repeat(10_000))));
    }
}
