package io.millrace.broker.listener.kafka.group;

import static io.millrace.broker.listener.kafka.group.GroupCalls.code;
import static io.millrace.broker.listener.kafka.group.GroupCalls.identity;
import static io.millrace.broker.listener.kafka.group.GroupCalls.orEmpty;
import static io.millrace.broker.listener.kafka.group.GroupCalls.orNull;

import com.google.protobuf.ByteString;
import io.millrace.broker.listener.kafka.request.KafkaCalls;
import io.millrace.broker.listener.kafka.request.KafkaErrors;
import io.millrace.broker.listener.kafka.request.KafkaRequest;
import io.millrace.common.net.ClientText;
import io.millrace.common.net.RateLimitedLog;
import io.millrace.coordinator.classic.ClassicCommand;
import io.millrace.coordinator.classic.ClassicCommand.IdSource;
import io.millrace.coordinator.classic.ClassicError;
import io.millrace.coordinator.classic.ClassicMember;
import io.millrace.coordinator.classic.ClassicMessages;
import io.millrace.coordinator.classic.ClassicReply;
import io.millrace.errors.GroupError;
import io.millrace.errors.RecordError;
import io.millrace.errors.RequestError;
import io.millrace.requests.group.ClassicGroupApi;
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
import java.util.List;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.CompletionStage;
import java.util.function.Function;
import java.util.stream.IntStream;
import org.slf4j.LoggerFactory;

/** The handlers of JoinGroup, SyncGroup, Heartbeat and LeaveGroup. */
final class ClassicGroupHandlers {
    private static final RateLimitedLog LIMITS =
            new RateLimitedLog(LoggerFactory.getLogger(ClassicGroupHandlers.class));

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
        String prefix = instanceId.isEmpty() ? request.clientId() : instanceId;
        ClassicMember.Builder member = ClassicMember.newBuilder()
                .setId(source == IdSource.CLIENT ? data.memberId() : ClassicGroupApi.newMemberId(prefix))
                .setInstanceId(instanceId)
                .setClientId(ClassicGroupApi.printable(request.clientId()))
                .setClientHost("/" + request.clientAddress().getAddress().getHostAddress())
                .setSessionTimeoutMillis(data.sessionTimeoutMs())
                .setRebalanceTimeoutMillis(
                        data.rebalanceTimeoutMs() > 0 ? data.rebalanceTimeoutMs() : data.sessionTimeoutMs());
        for (var protocol : data.protocols()) {
            member.addProtocolsBuilder().setName(protocol.name()).setMetadata(ByteString.copyFrom(protocol.metadata()));
        }
        ClassicCommand join = ClassicCommand.newBuilder()
                .setJoin(ClassicCommand.Join.newBuilder()
                        .setMember(member)
                        .setIdSource(source)
                        .setProtocolType(data.protocolType())
                        .setCanSkipAssignment(request.version() >= SKIP_ASSIGNMENT_VERSION))
                .build();
        return send(
                data.groupId(),
                join,
                request,
                reply -> joined(reply.getJoined()),
                error -> new JoinGroupResponseData()
                        .setErrorCode(error)
                        .setMemberId(error == Errors.MEMBER_ID_REQUIRED.code() ? member.getId() : data.memberId())
                        .setProtocolName(request.version() >= NULL_PROTOCOL_VERSION ? null : ""));
    }

    private static JoinGroupResponseData joined(ClassicReply.Joined joined) {
        return new JoinGroupResponseData()
                .setGenerationId(joined.getGeneration())
                .setProtocolType(joined.getProtocolType())
                .setProtocolName(joined.getProtocol())
                .setLeader(joined.getLeader())
                .setMemberId(joined.getMemberId())
                .setSkipAssignment(joined.getSkipAssignment())
                .setMembers(joined.getMembersList().stream()
                        .map(member -> new JoinGroupResponseMember()
                                .setMemberId(member.getMemberId())
                                .setGroupInstanceId(orNull(member.getInstanceId()))
                                .setMetadata(member.getMetadata().toByteArray()))
                        .toList());
    }

    CompletionStage<SyncGroupResponseData> sync(SyncGroupRequestData data, KafkaRequest request) {
        if (request.version() >= SYNC_PROTOCOL_VERSION
                && (data.protocolType() == null || data.protocolName() == null)) {
            return CompletableFuture.completedFuture(
                    new SyncGroupResponseData().setErrorCode(Errors.INCONSISTENT_GROUP_PROTOCOL.code()));
        }
        var sync = ClassicCommand.Sync.newBuilder()
                .setSender(identity(data.memberId(), data.groupInstanceId()))
                .setGeneration(data.generationId())
                .setProtocolType(orEmpty(data.protocolType()))
                .setProtocol(orEmpty(data.protocolName()));
        data.assignments().forEach(one -> sync.putAssignments(one.memberId(), ByteString.copyFrom(one.assignment())));
        return send(
                data.groupId(),
                ClassicCommand.newBuilder().setSync(sync).build(),
                request,
                reply -> synced(reply.getSynced()),
                new SyncGroupResponseData()::setErrorCode);
    }

    private static SyncGroupResponseData synced(ClassicReply.Synced synced) {
        return new SyncGroupResponseData()
                .setProtocolType(synced.getProtocolType())
                .setProtocolName(synced.getProtocol())
                .setAssignment(synced.getAssignment().toByteArray());
    }

    CompletionStage<HeartbeatResponseData> heartbeat(HeartbeatRequestData data, KafkaRequest request) {
        ClassicCommand heartbeat = ClassicCommand.newBuilder()
                .setHeartbeat(ClassicCommand.Heartbeat.newBuilder()
                        .setSender(identity(data.memberId(), data.groupInstanceId()))
                        .setGeneration(data.generationId()))
                .build();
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
            List<ClassicError> errors = reply.getLeft().getErrorsList();
            return isBatch
                    ? response.setMembers(IntStream.range(0, errors.size())
                            .mapToObj(i -> new MemberResponse()
                                    .setMemberId(members.get(i).getMemberId())
                                    .setGroupInstanceId(orNull(members.get(i).getInstanceId()))
                                    .setErrorCode(code(errors.get(i))))
                            .toList())
                    : response.setErrorCode(code(errors.get(0)));
        };
        return send(data.groupId(), ClassicMessages.leave(members), request, left, response::setErrorCode);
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
                reply -> reply.getStatus() != ClassicError.NONE
                        ? onError.apply(code(reply.getStatus()))
                        : onSuccess.apply(reply),
                error -> {
                    if (error instanceof RecordError.MessageTooLarge
                            || error instanceof RequestError.PolicyViolation
                            || error instanceof GroupError.TooManyGroups) {
                        // These responses have no field for a message.
                        LIMITS.warn(
                                "Rejected a member of group {}: {}",
                                ClientText.escape(group),
                                KafkaErrors.message(error));
                    }
                    return onError.apply(code(error));
                });
    }
}
