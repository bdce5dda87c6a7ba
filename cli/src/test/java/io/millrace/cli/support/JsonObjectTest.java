package io.millrace.cli.support;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import io.millrace.protocol.TopicPartition;
import java.time.Duration;
import java.util.List;
import java.util.OptionalLong;
import org.junit.jupiter.api.Test;

class JsonObjectTest {
    record Progress(TopicPartition source, OptionalLong lag, Duration age, List<TopicPartition> targets) {}

    private static final Progress PROGRESS = new Progress(
            new TopicPartition("a", 1),
            OptionalLong.empty(),
            Duration.ofSeconds(2),
            List.of(new TopicPartition("b", 0)));

    @Test
    void everyComponentBecomesAField() {
        assertThat(text(JsonObject.of(PROGRESS)))
                .isEqualTo("{'topic':'a','partition':1,'lag':null,'age':2000,'targets':[{'topic':'b','partition':0}]}");
    }

    @Test
    void differencesLeaveTheOtherFieldsInPlace() {
        JsonObject json =
                JsonObject.of(PROGRESS).with("topic", "c").without("targets").withoutNulls();

        assertThat(text(json)).isEqualTo("{'topic':'c','partition':1,'age':2000}");
    }

    @Test
    void unknownFieldIsRejected() {
        assertThatThrownBy(() -> JsonObject.of(PROGRESS).without("size")).hasMessageContaining("no field 'size'");
    }

    private static String text(JsonObject json) {
        return json.line().strip().replace('"', '\'');
    }
}
