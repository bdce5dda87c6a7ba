package io.millrace.client.internal.queue;

import static org.assertj.core.api.Assertions.assertThat;

import io.millrace.protocol.v1.MessageCounts;
import io.millrace.protocol.v1.ShareGroupDescription;
import org.junit.jupiter.api.Test;

class QueueResponsesTest {
    @Test
    void totalsAreLowerBoundsIfTheBrokerReportsNoCounts() {
        var group = ShareGroupDescription.newBuilder();
        assertThat(QueueResponses.totals(group.build()).countsAreLowerBounds()).isTrue();

        group.setCounts(MessageCounts.getDefaultInstance());
        assertThat(QueueResponses.totals(group.build()).countsAreLowerBounds()).isFalse();
    }
}
