package io.millrace.broker.listener.kafka;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import io.millrace.shaded.kafka.common.message.ListOffsetsRequestData;
import io.millrace.shaded.kafka.common.message.ListOffsetsRequestData.ListOffsetsPartition;
import io.millrace.shaded.kafka.common.message.ListOffsetsRequestData.ListOffsetsTopic;
import io.millrace.shaded.kafka.common.protocol.ApiKeys;
import io.millrace.shaded.kafka.common.protocol.MessageUtil;
import io.millrace.shaded.kafka.common.requests.ListOffsetsRequest;
import java.util.Collections;
import org.junit.jupiter.api.Test;

class RequestReaderTest {
    @Test
    void listOffsetsIsParsedWithoutHashingItsPartitions() {
        ListOffsetsRequest request = read("t");

        assertThat(request.topics().get(0).partitions()).hasSize(5_000);
        assertThat(request.duplicatePartitions()).isEmpty();
    }

    @Test
    void manyPartitionsCannotBeCombinedWithSeveralLongNames() {
        String name = "x".repeat(32_000);

        assertThat(read(name, "t").topics()).hasSize(2);
        assertThatThrownBy(() -> read(name, name)).hasMessageContaining("several strings of at least 32000 bytes");
    }

    private static ListOffsetsRequest read(String... topics) {
        short version = 1;
        var data = new ListOffsetsRequestData();
        for (String topic : topics) {
            data.topics()
                    .add(new ListOffsetsTopic()
                            .setName(topic)
                            .setPartitions(Collections.nCopies(5_000, new ListOffsetsPartition())));
        }
        var reader = new RequestReader(
                MessageUtil.toByteBufferAccessor(data, version).buffer());
        return (ListOffsetsRequest) reader.readRequest(ApiKeys.LIST_OFFSETS, version);
    }
}
