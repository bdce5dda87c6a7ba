package io.millrace.api.group;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import io.millrace.coordinator.group.state.GroupReply;
import io.millrace.coordinator.group.state.OffsetAndMetadata;
import io.millrace.node.error.ApiError;
import io.millrace.node.error.ApiException;
import io.millrace.protocol.PartitionKey;
import java.util.List;
import java.util.TreeMap;
import org.junit.jupiter.api.Test;

class GroupOffsetsApiTest {
    @Test
    void offsetOfATopicThatTheBrokerDoesNotKnowYetIsNotReportedAsMissing() {
        GroupReply.Offsets offsets = new GroupReply.Offsets(
                List.of(new GroupReply.OffsetEntry(new PartitionKey(20, 0), new OffsetAndMetadata(7, ""))),
                new TreeMap<>());
        assertThat(GroupOffsetsApi.requireKnownTopics(offsets, 20)).isEqualTo(offsets);
        assertThatThrownBy(() -> GroupOffsetsApi.requireKnownTopics(offsets, 19))
                .isInstanceOfSatisfying(ApiException.class, e -> assertThat(e.error())
                        .isInstanceOf(ApiError.CoordinatorUnavailable.class));
    }
}
