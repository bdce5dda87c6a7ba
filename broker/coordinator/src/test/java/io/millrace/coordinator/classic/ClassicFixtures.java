package io.millrace.coordinator.classic;

import com.google.protobuf.ByteString;
import java.util.List;
import java.util.Map;

/** Short forms of the messages of the classic protocol, for tests. */
public final class ClassicFixtures {
    private ClassicFixtures() {}

    public static ClassicCommand join(
            ClassicMember member, ClassicCommand.IdSource source, String type, boolean canSkip) {
        return ClassicCommand.newBuilder()
                .setJoin(ClassicCommand.Join.newBuilder()
                        .setMember(member)
                        .setIdSource(source)
                        .setProtocolType(type)
                        .setCanSkipAssignment(canSkip))
                .build();
    }

    public static ClassicCommand sync(
            ClassicCommand.Identity sender,
            int generation,
            String type,
            String protocol,
            Map<String, ByteString> assignments) {
        return ClassicCommand.newBuilder()
                .setSync(ClassicCommand.Sync.newBuilder()
                        .setSender(sender)
                        .setGeneration(generation)
                        .setProtocolType(type)
                        .setProtocol(protocol)
                        .putAllAssignments(assignments))
                .build();
    }

    public static ClassicCommand heartbeat(ClassicCommand.Identity sender, int generation) {
        return ClassicCommand.newBuilder()
                .setHeartbeat(
                        ClassicCommand.Heartbeat.newBuilder().setSender(sender).setGeneration(generation))
                .build();
    }

    public static ClassicMember member(
            String id,
            String instanceId,
            String clientId,
            String host,
            int sessionMillis,
            int rebalanceMillis,
            List<ClassicMember.Protocol> protocols) {
        return ClassicMember.newBuilder()
                .setId(id)
                .setInstanceId(instanceId)
                .setClientId(clientId)
                .setClientHost(host)
                .setSessionTimeoutMillis(sessionMillis)
                .setRebalanceTimeoutMillis(rebalanceMillis)
                .addAllProtocols(protocols)
                .build();
    }

    public static ClassicMember.Protocol protocol(String name, ByteString metadata) {
        return ClassicMember.Protocol.newBuilder()
                .setName(name)
                .setMetadata(metadata)
                .build();
    }
}
