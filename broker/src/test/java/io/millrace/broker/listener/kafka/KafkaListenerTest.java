package io.millrace.broker.listener.kafka;

import static org.junit.jupiter.api.Assertions.assertEquals;

import io.millrace.broker.TestBroker;
import io.millrace.shaded.kafka.common.message.ApiVersionsRequestData;
import io.millrace.shaded.kafka.common.message.ApiVersionsResponseData;
import io.millrace.shaded.kafka.common.protocol.ApiKeys;
import java.io.IOException;
import java.nio.file.Path;
import java.util.Map;
import org.junit.jupiter.api.AfterAll;
import org.junit.jupiter.api.BeforeAll;
import org.junit.jupiter.api.io.TempDir;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.ValueSource;

/** The Kafka protocol on the client port of a real broker without security. */
class KafkaListenerTest {
    private static TestBroker broker;

    @BeforeAll
    static void start(@TempDir Path directory) throws Exception {
        broker = TestBroker.start(directory, Map.of());
    }

    @AfterAll
    static void stop() {
        broker.close();
    }

    /** The response header of ApiVersions is never flexible, which the test client checks when it parses. */
    @ParameterizedTest
    @ValueSource(ints = {0, 1, 2, 3, 4})
    void apiVersionsListsItself(int version) throws IOException {
        try (var client = new KafkaTestClient(broker.clientPort())) {
            var response = client.call(new ApiVersionsRequestData(), version, ApiVersionsResponseData.class);
            assertEquals(4, response.apiKeys().find(ApiKeys.API_VERSIONS.id).maxVersion());
        }
    }
}
