package io.millrace.coordinator.classic;

import io.millrace.protocol.Bytes;
import java.util.List;
import java.util.Map;

/** A request of the classic protocol. Names, timeouts and the sizes of single fields are already validated. */
public sealed interface ClassicCommand {
    /**
     * The sender of a request.
     *
     * @param instanceId empty unless the member is static
     */
    record Identity(String memberId, String instanceId) {}

    /** The part that the id in a {@link Join} plays. */
    enum IdSource {
        /** The client sent the id. */
        CLIENT,
        /** The broker generated the id, and the member joins with it at once. */
        GENERATED,
        /** The broker generated the id. A dynamic member must join again with it (KIP-394). */
        OFFERED
    }

    /**
     * Joins the next generation. Returns {@link ClassicReply.Joined} when all members have joined.
     *
     * @param canSkipAssignment whether the client supports {@link ClassicReply.Joined#skipAssignment}
     */
    record Join(ClassicMember member, IdSource idSource, String protocolType, boolean canSkipAssignment)
            implements ClassicCommand {}

    /**
     * Requests the member's assignment. Returns {@link ClassicReply.Synced} when the leader has sent the assignments.
     *
     * @param protocolType the type that the member expects, or empty for any
     * @param protocol the protocol that the member expects, or empty for any
     * @param assignments the assignments by member id; ignored unless the sender is the leader
     */
    record Sync(Identity sender, int generation, String protocolType, String protocol, Map<String, Bytes> assignments)
            implements ClassicCommand {}

    /** Renews the member's session. Returns {@link ClassicReply.Status}. */
    record Heartbeat(Identity sender, int generation) implements ClassicCommand {}

    /** Removes members. A static member needs no member id. Returns {@link ClassicReply.Left}. */
    record Leave(List<Identity> members) implements ClassicCommand {}
}
