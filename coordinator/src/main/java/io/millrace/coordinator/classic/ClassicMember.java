package io.millrace.coordinator.classic;

import io.millrace.node.capacity.Owner;
import io.millrace.protocol.Bytes;
import java.nio.charset.StandardCharsets;
import java.util.List;
import java.util.Optional;

/**
 * A member of a classic group, as it described itself when it joined.
 *
 * @param instanceId empty unless the member is static (KIP-345)
 * @param protocols the protocols that the member supports, in order of preference
 * @param owner the principal that joined; the coordinator sets it
 */
public record ClassicMember(
        String id,
        String instanceId,
        String clientId,
        String clientHost,
        int sessionTimeoutMillis,
        int rebalanceTimeoutMillis,
        List<Protocol> protocols,
        Owner owner) {
    /** An upper bound on the bytes that a member or a protocol needs in addition to its strings and metadata. */
    private static final int OVERHEAD_BYTES = 64;

    /** A protocol, such as an assignment strategy, with the member's opaque metadata for it. */
    public record Protocol(String name, Bytes metadata) {}

    public ClassicMember {
        protocols = List.copyOf(protocols);
    }

    public ClassicMember ownedBy(Owner caller) {
        return new ClassicMember(
                id, instanceId, clientId, clientHost, sessionTimeoutMillis, rebalanceTimeoutMillis, protocols, caller);
    }

    /** Returns the member's metadata for a protocol, or empty if the member does not support the protocol. */
    public Optional<Bytes> metadata(String protocol) {
        return protocols.stream()
                .filter(supported -> supported.name().equals(protocol))
                .findFirst()
                .map(Protocol::metadata);
    }

    /** Returns the size that counts against the limits of a group. */
    public long sizeBytes() {
        long bytes = sizeOf(id + instanceId + clientId + clientHost + owner.principal());
        for (Protocol protocol : protocols) {
            bytes += sizeOf(protocol.name()) + protocol.metadata().size();
        }
        return bytes;
    }

    private static int sizeOf(String text) {
        return OVERHEAD_BYTES + text.getBytes(StandardCharsets.UTF_8).length;
    }

    public boolean isStatic() {
        return !instanceId.isEmpty();
    }
}
