package io.millrace.coordinator.classic;

import io.millrace.protocol.Bytes;
import java.util.List;

/** The response to a {@link ClassicCommand}. Any command may return a {@link Status} with an error. */
public sealed interface ClassicReply {
    record Status(ClassicError error) implements ClassicReply {}

    /**
     * The generation that a member has joined.
     *
     * @param members empty unless the receiver is the leader
     * @param skipAssignment whether the leader must keep the current assignment (KIP-814)
     */
    record Joined(
            int generation,
            String protocolType,
            String protocol,
            String leader,
            String memberId,
            List<Subscription> members,
            boolean skipAssignment)
            implements ClassicReply {}

    /** A member's metadata for the selected protocol. */
    record Subscription(String memberId, String instanceId, Bytes metadata) {}

    record Synced(String protocolType, String protocol, Bytes assignment) implements ClassicReply {}

    /** The result for each member of the command, in order. */
    record Left(List<ClassicError> errors) implements ClassicReply {}
}
