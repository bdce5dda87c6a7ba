package io.millrace.coordinator.group;

import static io.millrace.coordinator.group.GroupCoordinator.MESSAGES;
import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import io.millrace.coordinator.classic.ClassicCommand;
import io.millrace.coordinator.classic.ClassicReply;
import io.millrace.coordinator.group.state.GroupCommand;
import io.millrace.coordinator.group.state.GroupReply;
import io.millrace.coordinator.runtime.CoordinatorJson;
import io.millrace.node.error.ApiError;
import io.millrace.partition.raft.model.Payload;
import java.nio.charset.StandardCharsets;
import java.util.List;
import java.util.Optional;
import java.util.Set;
import java.util.TreeMap;
import org.junit.jupiter.api.Test;

/** Pins the JSON type ids that brokers exchange. Ids may be added, but never changed. */
class GroupJsonTest {
    private static final String COMMAND_IDS =
            """
            classic commit consumer-heartbeat delete delete-offsets describe describe-classic fetch-offsets heartbeat
            kafka-commit leave list-groups list-pending list-positions transactional-commit end-transaction configure
            """;
    private static final String REPLY_IDS =
            """
            assigned classic classic-described consumer-assigned described done listed offsets offsets-committed
            offsets-deleted pending-listed positions-listed rejected configured
            """;
    /** Only the errors that a coordinator returns. */
    private static final String ERROR_IDS =
            """
            coordinator-unavailable fenced-member-epoch group-full group-not-empty instance-id-in-use invalid-request
            internal-server-error partition-not-owned too-many-groups unknown-group unknown-member unknown-topic
            unknown-scheduled-message too-many-scheduled-messages
            invalid-transaction-state transaction-limit-reached unstable-offsets
            """;

    @Test
    void typeIdsAreStable() {
        assertThat(CoordinatorJson.typesById(GroupCommand.class)).containsOnlyKeys(ids(COMMAND_IDS));
        assertThat(CoordinatorJson.typesById(GroupReply.class)).containsOnlyKeys(ids(REPLY_IDS));
        assertThat(CoordinatorJson.typesById(ClassicCommand.class)).containsOnlyKeys(ids("heartbeat join leave sync"));
        assertThat(CoordinatorJson.typesById(ClassicReply.class)).containsOnlyKeys(ids("joined left status synced"));
        assertThat(CoordinatorJson.typesById(ApiError.class)).containsKeys(ids(ERROR_IDS));
    }

    @Test
    void messagesCarryTypeIdsInsteadOfClassNames() {
        GroupReply reply = new GroupReply.Rejected(new ApiError.UnknownGroup("g"));

        assertThat(text(MESSAGES.encodeCommand(new GroupCommand.ListGroups()))).isEqualTo("{\"type\":\"list-groups\"}");
        assertThat(text(MESSAGES.encodeReply(reply))).contains("\"type\":\"rejected\"", "\"type\":\"unknown-group\"");
        assertThat(MESSAGES.decodeReply(MESSAGES.encodeReply(reply))).isEqualTo(reply);
    }

    @Test
    void unknownFieldsAreIgnoredAndAbsentOnesAreEmpty() {
        assertThat(MESSAGES.decodeCommand(json("{'type':'heartbeat','group':'g','later':{'a':[1]}}")))
                .isEqualTo(new GroupCommand.Heartbeat("g", "", 0, Optional.empty(), Set.of()));
        assertThat(MESSAGES.decodeReply(json("{'type':'assigned'}")))
                .isEqualTo(new GroupReply.Assigned(0, List.of(), new TreeMap<>(), 0, 0));
    }

    @Test
    void absentRequiredComponentIsRejected() {
        assertThatThrownBy(() -> MESSAGES.decodeCommand(json("{'type':'commit','group':'g','offsets':[{}]}")))
                .isInstanceOf(IllegalArgumentException.class);
    }

    @Test
    void errorOfALaterVersionIsRetriable() {
        assertThat(MESSAGES.decodeReply(json("{'type':'rejected','error':{'type':'later','group':'g'}}")))
                .isEqualTo(new GroupReply.Rejected(new ApiError.CoordinatorUnavailable("")));
    }

    private static Payload json(String text) {
        return Payload.wrap(text.replace('\'', '"').getBytes(StandardCharsets.UTF_8));
    }

    private static String[] ids(String list) {
        return list.strip().split("\\s+", -1);
    }

    private static String text(Payload payload) {
        return new String(payload.array(), payload.arrayOffset(), payload.sizeBytes(), StandardCharsets.UTF_8);
    }
}
