package io.millrace.broker.listener.sqs;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import java.nio.charset.StandardCharsets;
import java.util.List;
import java.util.Map;
import org.jspecify.annotations.Nullable;
import org.junit.jupiter.api.Test;

class SqsJsonTest {
    record Request(@Nullable String queueUrl, List<String> names, Map<String, MessageAttribute> attributes) {}

    private static Request read(String json) {
        return SqsJson.read(json.replace('\'', '"').getBytes(StandardCharsets.UTF_8), Request.class);
    }

    @Test
    void absentListsAndMapsAreEmpty() {
        assertThat(read("{'Unknown':1}")).isEqualTo(new Request(null, List.of(), Map.of()));
        assertThat(read("{'QueueUrl':'q','Names':null}")).isEqualTo(new Request("q", List.of(), Map.of()));
    }

    @Test
    void nullElementsAreRefused() {
        assertThatThrownBy(() -> read("{'Names':[null]}")).hasMessageContaining("Names");
        assertThatThrownBy(() -> read("{'Attributes':{'a':null}}")).hasMessageContaining("Attributes");
    }
}
