package io.millrace.cluster.chaos.audit;

import static org.assertj.core.api.Assertions.assertThat;

import com.fasterxml.jackson.databind.JsonNode;
import com.fasterxml.jackson.databind.node.JsonNodeFactory;
import com.fasterxml.jackson.databind.node.ObjectNode;
import java.util.List;
import org.junit.jupiter.api.Test;

class KafkaAuditTest {
    private static final List<JsonNode> PRODUCED =
            List.of(event("producer_send_success", 0, 10), event("producer_send_success", 1, 11));

    @Test
    void acceptsRedeliveryBeforeACommitAndUnacknowledgedRecords() {
        assertThat(problems(read(0, 10), commit(1), read(1, 11), read(1, 11), read(2, 12)))
                .isEmpty();
    }

    @Test
    void findsEachKindOfViolation() {
        assertThat(problems(read(0, 10))).singleElement().asString().startsWith("lost");
        assertThat(problems(read(0, 10), read(1, 11), read(2, 10)))
                .singleElement()
                .asString()
                .startsWith("duplicated");
        assertThat(problems(read(0, 10), read(1, 11), read(2, 9)))
                .singleElement()
                .asString()
                .startsWith("reordered");
        assertThat(problems(read(0, 9), read(0, 10), read(1, 11)))
                .singleElement()
                .asString()
                .startsWith("changed");
        assertThat(problems(read(0, 10), read(1, 11), commit(2), read(1, 11)))
                .singleElement()
                .asString()
                .startsWith("delivered after its commit");
    }

    private static List<String> problems(JsonNode... consumer) {
        return KafkaAudit.problems(PRODUCED, List.of(consumer));
    }

    private static JsonNode read(long offset, long value) {
        return event("record_data", offset, value);
    }

    private static JsonNode commit(long offset) {
        ObjectNode event = JsonNodeFactory.instance
                .objectNode()
                .put("name", "offsets_committed")
                .put("success", true);
        event.putArray("offsets").addObject().put("partition", 0).put("offset", offset);
        return event;
    }

    private static JsonNode event(String name, long offset, long value) {
        return JsonNodeFactory.instance
                .objectNode()
                .put("name", name)
                .put("partition", 0)
                .put("offset", offset)
                .put("value", Long.toString(value));
    }
}
