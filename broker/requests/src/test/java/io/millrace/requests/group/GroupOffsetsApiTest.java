package io.millrace.requests.group;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import io.millrace.coordinator.format.GroupReply;
import io.millrace.coordinator.group.state.OffsetAndMetadata;
import io.millrace.errors.ApiException;
import io.millrace.errors.RequestError;
import io.millrace.protocol.PartitionKey;
import org.junit.jupiter.api.Test;

class GroupOffsetsApiTest {
    @Test
    void offsetOfATopicThatTheBrokerDoesNotKnowYetIsNotReportedAsMissing() {
        GroupReply.Offsets offsets = GroupReply.Offsets.newBuilder()
                .addOffsets(new OffsetAndMetadata(7, "").toStored(new PartitionKey(20, 0)))
                .build();
        assertThat(GroupOffsetsApi.requireKnownTopics(offsets, 20)).isEqualTo(offsets);
        assertThatThrownBy(() -> GroupOffsetsApi.requireKnownTopics(offsets, 19))
                .isInstanceOfSatisfying(
                        ApiException.class,
                        e -> assertThat(e.error()).isInstanceOf(RequestError.CoordinatorUnavailable.class));
    }
}
