package io.millrace.controller;

import static org.assertj.core.api.Assertions.assertThat;

import io.millrace.controller.api.ControllerReply;
import io.millrace.controller.quorum.ProposalOutcome;
import io.millrace.errors.ClusterError;
import io.millrace.errors.TopicError;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.MethodSource;

class ReplyFormatterTest {
    /** Matches a record's default string form, such as {@code Rejected[problem=no]}. */
    private static final String RECORD = ".*[A-Z]\\w*\\[\\w*=?.*";

    @ParameterizedTest
    @MethodSource("io.millrace.controller.ControlMessagesTest#replies") // one of each type
    void everyReplyHasADescription(ControllerReply reply) {
        assertThat(ReplyFormatter.format(reply)).isNotBlank().doesNotMatch(RECORD);
    }

    @ParameterizedTest
    @MethodSource("io.millrace.controller.ControlMessagesTest#notApplied")
    void everyUnappliedProposalOutcomeHasADescription(ProposalOutcome outcome) {
        assertThat(ReplyFormatter.format(outcome)).isNotBlank().doesNotMatch(RECORD);
    }

    @Test
    void formatsTypicalReplies() {
        assertThat(ReplyFormatter.format(
                        new ControllerReply.Failed(new ClusterError.ReassignmentRefused("broker 4 is draining"))))
                .isEqualTo("rejected: broker 4 is draining");

        assertThat(ReplyFormatter.format(new ControllerReply.Failed(new TopicError.UnknownPartition("orders", 9, 3))))
                .isEqualTo("rejected: topic 'orders' has partitions 0 to 2, not 9");
    }
}
