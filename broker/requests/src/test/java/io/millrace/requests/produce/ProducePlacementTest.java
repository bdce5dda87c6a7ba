package io.millrace.requests.produce;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import com.google.protobuf.ByteString;
import io.millrace.errors.ApiException;
import io.millrace.protocol.Bytes;
import io.millrace.protocol.KeyPartitioner;
import io.millrace.protocol.v1.ProduceRequest;
import io.millrace.protocol.v1.Record;
import java.util.List;
import java.util.Map;
import java.util.stream.Stream;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.EnumSource;

/** The partition that a produce request gets, in a topic with two partitions. */
class ProducePlacementTest {
    private static final Record KEYLESS = Record.getDefaultInstance();

    private final ProduceValidator validator =
            new ProduceValidator(ProduceFuzzTest.topics(Map.of()), () -> 1 << 15, 1 << 16, 1 << 16, () -> 1);

    @ParameterizedTest
    @EnumSource(names = {"ATOMIC", "PARTIAL"})
    void keysOfDifferentPartitionsAreRefused(ProduceRequest.Mode mode) {
        var request = request(keyed("a", 0), KEYLESS, keyed("b", 1)).setMode(mode);

        assertThatThrownBy(() -> partitionOf(request))
                .isInstanceOf(ApiException.class)
                .hasMessageContainingAll(
                        "record 2 belongs to partition 1", "keys to partition 0", "one request for each key");
    }

    @Test
    void differentKeysOfOnePartitionAreAccepted() {
        assertThat(partitionOf(request(keyed("a", 1), keyed("b", 1)))).isEqualTo(1);
    }

    @Test
    void recordsWithoutAKeyGoWithTheOthers() {
        var request = request(KEYLESS, keyed("a", 1), KEYLESS);

        assertThat(List.of(partitionOf(request), partitionOf(request))).containsExactly(1, 1);
    }

    @Test
    void anEmptyKeyIsAKey() {
        Record empty = Record.newBuilder().setKey(ByteString.EMPTY).build();
        Record other = keyed("a", 1 - KeyPartitioner.forKey(Bytes.EMPTY, 2));

        assertThatThrownBy(() -> partitionOf(request(other, empty))).hasMessageContaining("record 1 belongs to");
    }

    @Test
    void requestsWithoutKeysGoRoundRobin() {
        var request = request(KEYLESS, KEYLESS);

        assertThat(List.of(partitionOf(request), partitionOf(request))).containsExactly(0, 1);
    }

    @Test
    void anExplicitPartitionOverridesTheKeys() {
        assertThat(partitionOf(request(keyed("a", 0), keyed("b", 1)).setPartition(1)))
                .isEqualTo(1);
    }

    @Test
    void encodedBatchesNeedAPartition() {
        ProduceFuzzTest.batches().forEach(batch -> {
            var request = request().setRecordBatches(ByteString.copyFrom(batch));
            assertThatThrownBy(() -> partitionOf(request)).hasMessageContaining("required for encoded batches");
        });
    }

    private int partitionOf(ProduceRequest.Builder request) {
        return validator.validate(request.build()).target().partition();
    }

    private static ProduceRequest.Builder request(Record... records) {
        var request = ProduceRequest.newBuilder().setTopic("t");
        request.getRecordsBuilder().addAllRecords(List.of(records));
        return request;
    }

    private static Record keyed(String prefix, int partition) {
        String key = Stream.iterate(prefix, it -> it + "x")
                .filter(it -> KeyPartitioner.forKey(Bytes.utf8(it), 2) == partition)
                .findFirst()
                .orElseThrow();
        return Record.newBuilder().setKey(ByteString.copyFromUtf8(key)).build();
    }
}
