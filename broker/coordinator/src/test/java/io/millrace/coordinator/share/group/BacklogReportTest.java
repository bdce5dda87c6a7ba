package io.millrace.coordinator.share.group;

import static org.assertj.core.api.Assertions.assertThat;

import io.millrace.coordinator.format.StoredCursor;
import io.millrace.coordinator.format.StoredShareGroup;
import io.millrace.coordinator.format.StoredShareMessages;
import io.millrace.coordinator.share.protocol.ShareLimits;
import io.millrace.coordinator.share.state.ShareContext;
import io.millrace.coordinator.share.state.ShareGroupState;
import io.millrace.protocol.v1.FairnessKeyBacklog;
import org.junit.jupiter.api.Test;

class BacklogReportTest {
    @Test
    void partlyRestoredTopicRevealsNoKeys() {
        ShareGroupState state = new ShareGroupState("jobs", new ShareContext(ShareLimits.DEFAULT));
        state.write(StoredShareGroup.newBuilder().putOverrides("fairness.key", "json.tenant"));
        var messages = StoredShareMessages.newBuilder();
        messages.addMessagesBuilder().setSequence(1).setTopicId(1).setFairnessKey("restored");
        messages.addMessagesBuilder().setSequence(2).setTopicId(2).setFairnessKey("secret");
        state.write(ShareGroupState.newRecord().setMessages(messages));
        state.write(StoredCursor.newBuilder().setTopicId(1).setPosition(1));

        assertThat(BacklogReport.of(state, 0).largestKeys())
                .map(FairnessKeyBacklog::getKey)
                .containsExactly("restored");
    }
}
