package io.millrace.broker.coordinator.group;

import static org.assertj.core.api.Assertions.assertThat;

import io.millrace.broker.coordinator.group.state.GroupCommand;
import io.millrace.broker.coordinator.group.state.GroupReply;
import io.millrace.broker.error.ApiError;
import io.millrace.partition.raft.model.Payload;
import java.nio.charset.StandardCharsets;
import org.junit.jupiter.api.Test;

/** Pins the JSON type ids that brokers exchange. Ids may be added, but never changed. */
class GroupJsonTest {
    private static final String COMMAND_IDS =
            """
            commit delete describe fetch-offsets heartbeat leave list-groups
            """;
    private static final String REPLY_IDS =
            """
            assigned described done listed offsets offsets-committed rejected
            """;
    private static final String ERROR_IDS =
            """
            broker-not-ready compression-not-allowed consumer-stalled controller-unavailable coordinator-unavailable
            corrupt-batch disk-full duplicate-too-old empty-batch fenced-member-epoch group-full group-not-empty
            inconsistent-cluster-id instance-id-in-use internal-error invalid-partitions invalid-record
            invalid-replication-factor invalid-request invalid-topic-name leader-not-transferred message-too-large
            messages-rejected no-leader not-enough-replicas offset-beyond-log-end offset-out-of-range
            out-of-order-sequence outcome-unknown overloaded partition-not-owned producer-fenced
            reassignment-rejected replica-failed request-timed-out too-few-brokers too-many-groups
            topic-already-exists unknown-broker unknown-group unknown-member unknown-partition unknown-producer
            unknown-topic voter-change-rejected not-authorized not-authenticated session-expired
            authentication-unavailable security-disabled quota-exceeded unknown-user user-already-exists
            last-super-user super-user-required
            """;

    @Test
    void typeIdsAreStable() {
        assertThat(GroupJson.COMMAND_TYPES).containsOnlyKeys(ids(COMMAND_IDS));
        assertThat(GroupJson.REPLY_TYPES).containsOnlyKeys(ids(REPLY_IDS));
        assertThat(GroupJson.ERROR_TYPES).containsOnlyKeys(ids(ERROR_IDS));
    }

    @Test
    void messagesCarryTypeIdsInsteadOfClassNames() {
        GroupReply reply = new GroupReply.Rejected(new ApiError.UnknownGroup("g"));

        assertThat(text(GroupJson.encode(new GroupCommand.ListGroups()))).isEqualTo("{\"type\":\"list-groups\"}");
        assertThat(text(GroupJson.encode(reply))).contains("\"type\":\"rejected\"", "\"type\":\"unknown-group\"");
        assertThat(GroupJson.decodeReply(GroupJson.encode(reply))).isEqualTo(reply);
    }

    private static String[] ids(String list) {
        return list.strip().split("\\s+", -1);
    }

    private static String text(Payload payload) {
        return new String(payload.array(), payload.arrayOffset(), payload.sizeBytes(), StandardCharsets.UTF_8);
    }
}
