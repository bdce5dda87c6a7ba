package io.millrace.broker.listener.http;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import com.code_intelligence.jazzer.junit.FuzzTest;
import com.google.protobuf.Message;
import io.millrace.errors.ApiException;
import io.millrace.errors.RequestError;
import io.millrace.protocol.v1.AlterBrokerConfigRequest;
import io.millrace.protocol.v1.CreateTopicRequest;
import io.millrace.protocol.v1.ReassignPartitionsRequest;
import io.millrace.protocol.v1.ResetOffsetsRequest;
import io.millrace.protocol.v1.TraceMessageRequest;
import java.nio.charset.StandardCharsets;
import java.util.List;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;

/** A fuzz target for the bodies of the JSON actions. Any input must be parsed or fail with INVALID_REQUEST. */
@Tag("slow")
class JsonFuzzTest {
    private static final List<Message> REQUESTS = List.of(
            CreateTopicRequest.getDefaultInstance(),
            AlterBrokerConfigRequest.getDefaultInstance(),
            ReassignPartitionsRequest.getDefaultInstance(),
            ResetOffsetsRequest.getDefaultInstance());

    @FuzzTest(maxDuration = "30s")
    void action(byte[] data) {
        for (Message type : REQUESTS) {
            try {
                ProtoJson.parse(type, new String(data, StandardCharsets.UTF_8));
            } catch (ApiException e) {
                assertThat(e.error()).isInstanceOf(RequestError.InvalidRequest.class);
            }
        }
    }

    @Test
    void depthAndNumbersAreLimited() {
        Message type = CreateTopicRequest.getDefaultInstance();

        assertThatThrownBy(() -> ProtoJson.parse(type, "[".repeat(100_000))).hasMessageContaining("nesting depth");
        assertThatThrownBy(() -> ProtoJson.parse(type, "[" + "0,".repeat(300_000) + "0]"))
                .hasMessageContaining("Token count");
        assertThatThrownBy(() -> ProtoJson.parse(type, "{\"leaderWaitMillis\": \"1e999999999\"}"))
                .hasMessageContaining("out of range");
        assertThat(ProtoJson.parse(type, "{\"name\": \"1e999\", \"partitions\": 1e2}"))
                .isEqualTo(CreateTopicRequest.newBuilder()
                        .setName("1e999")
                        .setPartitions(100)
                        .build());
    }

    @Test
    void unpairedSurrogateIsRejected() {
        Message type = CreateTopicRequest.getDefaultInstance();
        assertThatThrownBy(() -> ProtoJson.parse(type, "{\"name\": \"a\\ud800\"}"))
                .hasMessageContaining("surrogate");
        assertThat(ProtoJson.parse(type, "{\"name\": \"\\ud83d\\ude00\"}")).isNotEqualTo(type);
    }

    @Test
    void malformedBase64IsReportedAsSuch() {
        assertThatThrownBy(() -> ProtoJson.parse(TraceMessageRequest.getDefaultInstance(), "{\"keyBase64\": \"a b\"}"))
                .hasMessageContaining("problem=invalid Base64");
    }
}
