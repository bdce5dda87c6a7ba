package io.millrace.protocol;

import static org.assertj.core.api.Assertions.assertThat;

import java.util.Map;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;

class FifoTopicsTest {
    @ParameterizedTest
    @CsvSource({
        "jobs.fifo, deduplication.window.ms, 600000, true",
        "jobs.fifo, deduplication.window.records, 5, true",
        "jobs.fifo, deduplication.header, sqs:deduplication-id, true",
        "jobs.fifo, deduplication.header, ce_id, false",
        "jobs.fifo, deduplication.window.ms, off, false",
        "jobs, deduplication.window.ms, 600000, false"
    })
    void fifoTopicComparesIdsUnlessItOptsOut(String topic, String setting, String value, boolean comparesIds) {
        Map<String, String> defaults = FifoTopics.defaultsOf(topic, Map.of(setting, value));

        assertThat(FifoTopics.deduplicates(topic, defaults)).isEqualTo(comparesIds);
    }
}
