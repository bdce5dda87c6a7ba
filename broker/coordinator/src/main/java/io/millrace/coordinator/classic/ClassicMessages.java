package io.millrace.coordinator.classic;

import com.google.protobuf.ByteString;
import io.millrace.node.capacity.Owner;
import io.millrace.node.capacity.StateBytes;
import java.nio.charset.StandardCharsets;
import java.util.List;
import java.util.Optional;
import java.util.stream.Stream;

/** Factories and derived values for the messages of {@code classic_groups.proto}. */
public final class ClassicMessages {
    /** An upper bound on the bytes that a member or a protocol needs in addition to its strings and metadata. */
    private static final int OVERHEAD_BYTES = 64;

    /** The heap sizes of a member with its session, and of a protocol, without strings and metadata. */
    private static final int MEMBER_HEAP_BYTES = 400;

    private static final int PROTOCOL_HEAP_BYTES = 96;

    /** A consumer's metadata grows by its partitions after the first join. That must work even at a limit. */
    private static final int METADATA_BYTES_MIN = 512;

    private ClassicMessages() {}

    public static ClassicCommand.Identity identity(String memberId, String instanceId) {
        return ClassicCommand.Identity.newBuilder()
                .setMemberId(memberId)
                .setInstanceId(instanceId)
                .build();
    }

    public static ClassicCommand leave(List<ClassicCommand.Identity> members) {
        return ClassicCommand.newBuilder()
                .setLeave(ClassicCommand.Leave.newBuilder().addAllMembers(members))
                .build();
    }

    public static ClassicReply left(List<ClassicError> errors) {
        return ClassicReply.newBuilder()
                .setLeft(ClassicReply.Left.newBuilder().addAllErrors(errors))
                .build();
    }

    public static ClassicReply status(ClassicError error) {
        return ClassicReply.newBuilder().setStatus(error).build();
    }

    public static boolean isStatic(ClassicMember member) {
        return !member.getInstanceId().isEmpty();
    }

    public static Owner ownerOf(ClassicMember member) {
        return new Owner(member.getOwner(), member.getOwnerExempt());
    }

    /** Returns the member's metadata for a protocol, or empty if the member does not support the protocol. */
    public static Optional<ByteString> metadataOf(ClassicMember member, String protocol) {
        return member.getProtocolsList().stream()
                .filter(supported -> supported.getName().equals(protocol))
                .findFirst()
                .map(ClassicMember.Protocol::getMetadata);
    }

    /** Returns the size that counts against the limits of a group, without the member's assignment. */
    public static long sizeBytes(ClassicMember member) {
        long bytes = sizeOf(member.getId()
                + member.getInstanceId()
                + member.getClientId()
                + member.getClientHost()
                + member.getOwner());
        for (ClassicMember.Protocol protocol : member.getProtocolsList()) {
            bytes += sizeOf(protocol.getName()) + protocol.getMetadata().size();
        }
        return bytes;
    }

    /** Returns the heap that is charged for one copy of a member, without its assignment. */
    public static long heapBytes(ClassicMember member) {
        long bytes = MEMBER_HEAP_BYTES
                + Stream.of(
                                member.getId(),
                                member.getInstanceId(),
                                member.getClientId(),
                                member.getClientHost(),
                                member.getOwner())
                        .mapToLong(StateBytes::of)
                        .sum();
        long metadataBytes = 0;
        for (ClassicMember.Protocol protocol : member.getProtocolsList()) {
            bytes += PROTOCOL_HEAP_BYTES + StateBytes.of(protocol.getName());
            metadataBytes += protocol.getMetadata().size();
        }
        return bytes + Math.max(METADATA_BYTES_MIN, metadataBytes);
    }

    public static long assignmentBytes(ClassicCommand.Sync sync) {
        return sync.getAssignmentsMap().values().stream()
                .mapToLong(ByteString::size)
                .sum();
    }

    private static int sizeOf(String text) {
        return OVERHEAD_BYTES + text.getBytes(StandardCharsets.UTF_8).length;
    }
}
