package io.millrace.broker.listener.kafka.group;

import io.millrace.broker.listener.kafka.request.KafkaErrors;
import io.millrace.broker.listener.kafka.request.KafkaRequest;
import io.millrace.coordinator.classic.ClassicCommand;
import io.millrace.coordinator.classic.ClassicError;
import io.millrace.coordinator.classic.ClassicMessages;
import io.millrace.errors.ApiError;
import io.millrace.errors.GroupError;
import io.millrace.errors.RequestError;
import io.millrace.protocol.security.Operation;
import io.millrace.protocol.security.Resource;
import io.millrace.requests.request.AccessControl;
import io.millrace.shaded.kafka.common.acl.AclOperation;
import io.millrace.shaded.kafka.common.errors.RetriableException;
import io.millrace.shaded.kafka.common.protocol.Errors;
import java.util.stream.Stream;
import org.jspecify.annotations.Nullable;

/** The conversions that the group handlers share, such as Kafka's error code for a failure. */
public final class GroupCalls {
    private GroupCalls() {}

    /**
     * Returns the code for an error of a whole group. Every temporary failure becomes NOT_COORDINATOR, because that is
     * the only retriable code that all clients accept in all group responses.
     */
    public static short code(ApiError error) {
        if (error instanceof RequestError.InvalidRequest invalid
                && invalid.field().equals("group")) {
            return Errors.INVALID_GROUP_ID.code();
        } else if (error instanceof GroupError.FencedMemberEpoch) {
            return Errors.STALE_MEMBER_EPOCH.code();
        }
        Errors mapped = KafkaErrors.of(error);
        return (mapped.exception() instanceof RetriableException ? Errors.NOT_COORDINATOR : mapped).code();
    }

    /** Returns a bit for each operation that the caller may perform on the group (KIP-430). */
    public static int authorizedOperations(AccessControl access, String group, KafkaRequest request) {
        return Stream.of(
                        Operation.READ,
                        Operation.DELETE,
                        Operation.DESCRIBE,
                        Operation.DESCRIBE_CONFIGS,
                        Operation.ALTER_CONFIGS)
                .filter(operation -> access.allows(request.context(), operation, Resource.group(group)))
                .mapToInt(
                        operation -> 1 << AclOperation.valueOf(operation.name()).code())
                .sum();
    }

    /** Returns Kafka's name for the state of a share group, which never rebalances. */
    public static String shareGroupState(int members) {
        return members == 0 ? "Empty" : "Stable";
    }

    static short code(ClassicError error) {
        return Errors.valueOf(error.name()).code();
    }

    static ClassicCommand.Identity identity(String memberId, @Nullable String instanceId) {
        return ClassicMessages.identity(memberId, orEmpty(instanceId));
    }

    static String orEmpty(@Nullable String text) {
        return text == null ? "" : text;
    }

    static @Nullable String orNull(String text) {
        return text.isEmpty() ? null : text;
    }
}
