package io.millrace.broker.listener.kafka.group;

import static io.millrace.broker.listener.kafka.group.GroupCalls.code;
import static io.millrace.broker.listener.kafka.group.GroupCalls.identity;
import static io.millrace.broker.listener.kafka.group.GroupCalls.orEmpty;
import static io.millrace.broker.listener.kafka.group.GroupCalls.orNull;

import io.millrace.api.group.ClassicGroupApi;
import io.millrace.broker.listener.kafka.request.KafkaCalls;
import io.millrace.broker.listener.kafka.request.KafkaRequest;
import io.millrace.coordinator.classic.ClassicCommand;
import io.millrace.coordinator.classic.ClassicCommand.IdSource;
import io.millrace.coordinator.classic.ClassicError;
import io.millrace.coordinator.classic.ClassicMember;
import io.millrace.coordinator.classic.ClassicReply;
import io.millrace.node.capacity.Owner;
import io.millrace.protocol.Bytes;
import io.millrace.shaded.kafka.common.message.HeartbeatRequestData;
import io.millrace.shaded.kafka.common.message.HeartbeatResponseData;
import io.millrace.shaded.kafka.common.message.JoinGroupRequestData;
import io.millrace.shaded.kafka.common.message.JoinGroupResponseData;
import io.millrace.shaded.kafka.common.message.JoinGroupResponseData.JoinGroupResponseMember;
import io.millrace.shaded.kafka.common.message.LeaveGroupRequestData;
import io.millrace.shaded.kafka.common.message.LeaveGroupResponseData;
import io.millrace.shaded.kafka.common.message.LeaveGroupResponseData.MemberResponse;
import io.millrace.shaded.kafka.common.message.SyncGroupRequestData;
import io.millrace.shaded.kafka.common.message.SyncGroupResponseData;
import io.millrace.shaded.kafka.common.protocol.Errors;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.CompletionStage;
import java.util.function.Function;
import java.util.stream.IntStream;

/** The handlers of JoinGroup, SyncGroup, Heartbeat and LeaveGroup. */
final class ClassicGroupHandlers {
    private static final int MEMBER_ID_REQUIRED_VERSION = 4;
    private static final int NULL_PROTOCOL_VERSION = 7;
    private static final int SKIP_ASSIGNMENT_VERSION = 9;
    private static final int BATCH_LEAVE_VERSION = 3;
    private static final int SYNC_PROTOCOL_VERSION = 5;

    private final ClassicGroupApi api;

    ClassicGroupHandlers(ClassicGroupApi api) {
        this.api = api;
    }

    CompletionStage<JoinGroupResponseData> join(JoinGroupRequestData data, KafkaRequest request) {
        String instanceId = orEmpty(data.groupInstanceId());
        IdSource source = !data.memberId().isEmpty()
                ? IdSource.CLIENT
                : request.version() >= MEMBER_ID_REQUIRED_VERSION ? IdSource.OFFERED : IdSource.GENERATED;
        ClassicMember member = new ClassicMember(
                source == IdSource.CLIENT
                        ? data.memberId()
                        : ClassicGroupApi.newMemberId(instanceId.isEmpty() ? request.clientId() : instanceId),
                instanceId,
                ClassicGroupApi.printable(request.clientId()),
                "/" + request.clientAddress().getAddress().getHostAddress(),
                data.sessionTimeoutMs(),
                data.rebalanceTimeoutMs() > 0 ? data.rebalanceTimeoutMs() : data.sessionTimeoutMs(),
                data.protocols().stream()
                        .map(protocol -> new ClassicMember.Protocol(protocol.name(), Bytes.wrap(protocol.metadata())))
                        .toList(),
                Owner.NONE);
        ClassicCommand join = new ClassicCommand.Join(
                member, source, data.protocolType(), request.version() >= SKIP_ASSIGNMENT_VERSION);
        return send(
                data.groupId(),
                join,
                request,
                reply -> joined((ClassicReply.Joined) reply),
                error -> new JoinGroupResponseData()
                        .setErrorCode(error)
                        .setMemberId(error == Errors.MEMBER_ID_REQUIRED.code() ? member.id() : data.memberId())
                        .setProtocolName(request.version() >= NULL_PROTOCOL_VERSION ? null : ""));
    }

    private static JoinGroupResponseData joined(ClassicReply.Joined joined) {
        return new JoinGroupResponseData()
                .setGenerationId(joined.generation())
                .setProtocolType(joined.protocolType())
                .setProtocolName(joined.protocol())
                .setLeader(joined.leader())
                .setMemberId(joined.memberId())
                .setSkipAssignment(joined.skipAssignment())
                .setMembers(joined.members().stream()
                        .map(member -> new JoinGroupResponseMember()
                                .setMemberId(member.memberId())
                                .setGroupInstanceId(orNull(member.instanceId()))
                                .setMetadata(member.metadata().toByteArray()))
                        .toList());
    }

    CompletionStage<SyncGroupResponseData> sync(SyncGroupRequestData data, KafkaRequest request) {
        if (request.version() >= SYNC_PROTOCOL_VERSION
                && (data.protocolType() == null || data.protocolName() == null)) {
            return CompletableFuture.completedFuture(
                    new SyncGroupResponseData().setErrorCode(Errors.INCONSISTENT_GROUP_PROTOCOL.code()));
        }
        Map<String, Bytes> assignments = new HashMap<>();
        data.assignments().forEach(one -> assignments.put(one.memberId(), Bytes.wrap(one.assignment())));
        ClassicCommand sync = new ClassicCommand.Sync(
                identity(data.memberId(), data.groupInstanceId()),
                data.generationId(),
                orEmpty(data.protocolType()),
                orEmpty(data.protocolName()),
                assignments);
        return send(
                data.groupId(),
                sync,
                request,
                reply -> synced((ClassicReply.Synced) reply),
                new SyncGroupResponseData()::setErrorCode);
    }

    private static SyncGroupResponseData synced(ClassicReply.Synced synced) {
        return new SyncGroupResponseData()
                .setProtocolType(synced.protocolType())
                .setProtocolName(synced.protocol())
                .setAssignment(synced.assignment().toByteArray());
    }

    CompletionStage<HeartbeatResponseData> heartbeat(HeartbeatRequestData data, KafkaRequest request) {
        ClassicCommand heartbeat =
                new ClassicCommand.Heartbeat(identity(data.memberId(), data.groupInstanceId()), data.generationId());
        HeartbeatResponseData response = new HeartbeatResponseData();
        return send(data.groupId(), heartbeat, request, reply -> response, response::setErrorCode);
    }

    CompletionStage<LeaveGroupResponseData> leave(LeaveGroupRequestData data, KafkaRequest request) {
        boolean isBatch = request.version() >= BATCH_LEAVE_VERSION;
        List<ClassicCommand.Identity> members = isBatch
                ? data.members().stream()
                        .map(member -> identity(member.memberId(), member.groupInstanceId()))
                        .toList()
                : List.of(identity(data.memberId(), null));
        LeaveGroupResponseData response = new LeaveGroupResponseData();
        Function<ClassicReply, LeaveGroupResponseData> left = reply -> {
            List<ClassicError> errors = ((ClassicReply.Left) reply).errors();
            return isBatch
                    ? response.setMembers(IntStream.range(0, errors.size())
                            .mapToObj(i -> new MemberResponse()
                                    .setMemberId(members.get(i).memberId())
                                    .setGroupInstanceId(orNull(members.get(i).instanceId()))
                                    .setErrorCode(code(errors.get(i))))
                            .toList())
                    : response.setErrorCode(code(errors.get(0)));
        };
        return send(data.groupId(), new ClassicCommand.Leave(members), request, left, response::setErrorCode);
    }

    private <R> CompletionStage<R> send(
            String group,
            ClassicCommand command,
            KafkaRequest request,
            Function<ClassicReply, R> onSuccess,
            Function<Short, R> onError) {
        return KafkaCalls.call(
                request,
                () -> api.send(group, command, request.context()),
                reply -> reply instanceof ClassicReply.Status status && status.error() != ClassicError.NONE
                        ? onError.apply(code(status.error()))
                        : onSuccess.apply(reply),
                error -> onError.apply(code(error)));
    }
}
