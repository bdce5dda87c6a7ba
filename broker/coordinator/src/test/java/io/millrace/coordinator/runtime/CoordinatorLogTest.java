package io.millrace.coordinator.runtime;

import static org.assertj.core.api.Assertions.assertThat;

import io.millrace.protocol.Bytes;
import io.millrace.protocol.record.RecordBatch;
import io.millrace.protocol.record.StoredRecord;
import io.millrace.raft.model.Payload;
import java.nio.charset.StandardCharsets;
import java.util.ArrayList;
import java.util.List;
import java.util.Objects;
import java.util.stream.IntStream;
import org.junit.jupiter.api.Test;

class CoordinatorLogTest {
    /** A log entry must fit into one replication message. */
    @Test
    void largeDecisionIsCompressed() {
        String name = "a-group-with-a-name-of-some-length".repeat(5);
        List<Bytes> records = IntStream.range(0, 30_000)
                .mapToObj(i -> Bytes.wrap((name + i).getBytes(StandardCharsets.UTF_8)))
                .toList();
        assertThat(records.stream().mapToLong(Bytes::size).sum()).isGreaterThan(4 << 20);

        Payload entry = CoordinatorLog.encode(
                records.stream()
                        .map(value -> new CoordinatorLog.Entry(value, value))
                        .toList(),
                1_000);

        assertThat(entry.sizeBytes()).isLessThan(1 << 20);
        List<Bytes> read = new ArrayList<>();
        for (StoredRecord record : RecordBatch.at(Bytes.wrap(entry.array(), entry.arrayOffset(), entry.sizeBytes()), 0)
                .records()) {
            read.add(Objects.requireNonNull(record.value()));
        }
        assertThat(read).isEqualTo(records);
    }
}
