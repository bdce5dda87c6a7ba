package io.millrace.client.internal.admin;

import com.google.protobuf.InvalidProtocolBufferException;
import io.grpc.MethodDescriptor;
import io.millrace.client.admin.SecurityAdmin;
import io.millrace.client.admin.TopicDescription;
import io.millrace.client.admin.recovery.BackupAdmin;
import io.millrace.client.common.ErrorCode;
import io.millrace.client.common.MillraceException;
import io.millrace.client.consumer.FetchOptions;
import io.millrace.client.internal.network.ClientSettings;
import io.millrace.client.internal.network.Futures;
import io.millrace.client.internal.network.RetryingCaller;
import io.millrace.client.internal.network.StatusTranslator;
import io.millrace.protocol.Bytes;
import io.millrace.protocol.TopicPartition;
import io.millrace.protocol.protobuf.ByteStrings;
import io.millrace.protocol.protobuf.QuotaConversions;
import io.millrace.protocol.v1.AdminServiceGrpc;
import io.millrace.protocol.v1.BackupServiceGrpc;
import io.millrace.protocol.v1.CommitOffsetsRequest;
import io.millrace.protocol.v1.CommitResult;
import io.millrace.protocol.v1.DescribeTopicRequest;
import io.millrace.protocol.v1.FetchResponse;
import io.millrace.protocol.v1.GroupServiceGrpc;
import io.millrace.protocol.v1.ListOffsetsRequest;
import io.millrace.protocol.v1.ListTopicsRequest;
import io.millrace.protocol.v1.MessageServiceGrpc;
import io.millrace.protocol.v1.SecurityServiceGrpc;
import io.millrace.protocol.v1.StateEntry;
import io.millrace.protocol.v1.StateItem;
import io.millrace.protocol.v1.TakeCheckpointRequest;
import java.time.Duration;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.concurrent.CompletableFuture;

/** The implementation of {@link BackupAdmin}. Every request that it sends is safe to retry. */
public final class DefaultBackupAdmin implements BackupAdmin {

    private static final int COMMIT_ATTEMPTS = 5;

    private final RetryingCaller caller;
    private final SecurityAdmin security;

    private final ClientSettings settings;
    private final Fetcher fetcher;

    /** A reader of any partition. */
    public interface Fetcher {
        CompletableFuture<FetchResponse> fetchUnthrottled(TopicPartition partition, long offset, FetchOptions options);
    }

    public DefaultBackupAdmin(RetryingCaller caller, SecurityAdmin security, ClientSettings settings, Fetcher fetcher) {
        this.settings = settings;
        this.fetcher = fetcher;
        this.caller = caller;
        this.security = security;
    }

    @Override
    public LogBounds bounds(TopicPartition partition) {
        return Futures.await(lookUpBounds(partition));
    }

    private CompletableFuture<LogBounds> lookUpBounds(TopicPartition partition) {
        var request = ListOffsetsRequest.newBuilder()
                .setTopic(partition.topic())
                .setPartition(partition.partition())
                .setLinearizable(true);
        return caller.read(MessageServiceGrpc.getListOffsetsMethod(), request.build())
                .thenApply(it -> new LogBounds(it.getEarliest(), it.getLastStableOffset(), it.getLatest()));
    }

    @Override
    public List<TopicDescription> currentTopics() {
        var request = ListTopicsRequest.newBuilder().setLinearizable(true).build();
        return Futures.await(caller.read(AdminServiceGrpc.getListTopicsMethod(), request)).getTopicsList().stream()
                .map(AdminResponses::topic)
                .toList();
    }

    @Override
    public Optional<TopicDescription> currentTopic(String name) {
        var request = DescribeTopicRequest.newBuilder()
                .setName(name)
                .setLinearizable(true)
                .build();
        try {
            var response = Futures.await(caller.read(AdminServiceGrpc.getDescribeTopicMethod(), request));
            return Optional.of(AdminResponses.topic(response.getTopic()));
        } catch (MillraceException e) {
            if (e.errorCode() != ErrorCode.UNKNOWN_TOPIC) {
                throw e;
            }
            return Optional.empty();
        }
    }

    @Override
    public Bytes fetchBatches(TopicPartition partition, long topicId, long offset, FetchOptions options) {
        var response = Futures.await(fetcher.fetchUnthrottled(partition, offset, options));
        if (topicId != 0 && response.getTopicId() != topicId) {
            throw new MillraceException(
                    ErrorCode.UNKNOWN_TOPIC,
                    "topic " + partition.topic() + " was deleted and created again",
                    Map.of("topic", partition.topic()));
        }
        return ByteStrings.toBytes(response.getRecordBatches());
    }

    /** One attempt gets the whole timeout, because each step of a checkpoint can wait for a leader. */
    @Override
    public Bytes takeCheckpoint(Bytes encoded) {
        try {
            var request = TakeCheckpointRequest.parseFrom(encoded.asByteBuffer());
            Duration timeout = settings.timeout().plusMillis(request.getPauseMillis());
            var call = new RetryingCaller.Request<>(
                    BackupServiceGrpc.getTakeCheckpointMethod(),
                    request,
                    RetryingCaller.Route.AnyBroker.ANY,
                    true,
                    timeout,
                    timeout);
            return Bytes.wrap(Futures.await(caller.call(call)).message().toByteArray());
        } catch (InvalidProtocolBufferException e) {
            throw new IllegalArgumentException("the request is malformed", e);
        }
    }

    @Override
    public boolean importState(Bytes encoded) {
        StateEntry entry;
        try {
            entry = StateEntry.parseFrom(encoded.asByteBuffer());
        } catch (InvalidProtocolBufferException e) {
            throw new IllegalArgumentException("the state entry is malformed", e);
        }
        switch (entry.getTypeCase()) {
            case OFFSETS -> commit(entry.getOffsets());
            case GROUP_TIMEOUTS -> call(BackupServiceGrpc.getImportGroupTimeoutsMethod(), entry.getGroupTimeouts());
            case GAPS -> call(BackupServiceGrpc.getImportOffsetGapsMethod(), entry.getGaps());
            case ROUTE -> call(BackupServiceGrpc.getImportRouteMethod(), entry.getRoute());
            case SCHEDULED -> call(BackupServiceGrpc.getImportScheduledMessagesMethod(), entry.getScheduled());
            case REVOCATION -> call(SecurityServiceGrpc.getRevokeCertificateMethod(), entry.getRevocation());
            case ACLS -> call(SecurityServiceGrpc.getCreateAclsMethod(), entry.getAcls());
            case SHARE_GROUP, SHARE_LANES -> {
                var part = entry.hasShareLanes() ? entry.getShareLanes() : entry.getShareGroup();
                var response = call(BackupServiceGrpc.getImportShareGroupMethod(), part);
                if (part.getLanesCount() > 0 && !response.getSupportsLanes()) {
                    String problem = "the backlog of the share group needs feature level 3; upgrade the cluster";
                    throw new MillraceException(ErrorCode.INVALID_REQUEST, problem, Map.of());
                }
                return !response.getKeptExisting();
            }
            case USER -> {
                try {
                    call(BackupServiceGrpc.getImportUserMethod(), entry.getUser());
                } catch (MillraceException e) {
                    if (e.errorCode() != ErrorCode.USER_ALREADY_EXISTS) {
                        throw e;
                    }
                    return false;
                }
            }
            case QUOTA -> {
                if (security.listAllQuotas().containsKey(QuotaConversions.entity(entry.getQuota()))) {
                    return false;
                }
                call(SecurityServiceGrpc.getAlterQuotaMethod(), entry.getQuota());
            }
            case TYPE_NOT_SET -> throw new IllegalArgumentException("the state entry has an unknown type");
        }
        return true;
    }

    @Override
    public CompletableFuture<Bytes> copyState(Bytes request, boolean write) {
        var method = write ? BackupServiceGrpc.getWriteStateMethod() : BackupServiceGrpc.getReadStateMethod();
        try {
            return caller.read(method, StateItem.parseFrom(request.asByteBuffer()))
                    .thenApply(response -> Bytes.wrap(response.toByteArray()));
        } catch (InvalidProtocolBufferException e) {
            throw new IllegalArgumentException("the state item is malformed", e);
        }
    }

    private void commit(CommitOffsetsRequest request) {
        for (int attempt = 1; ; attempt++) {
            Optional<CommitResult> failed =
                    call(GroupServiceGrpc.getCommitOffsetsMethod(), request).getResultsList().stream()
                            .filter(CommitResult::hasError)
                            .findFirst();
            if (failed.isEmpty()) {
                return;
            } else if (attempt == COMMIT_ATTEMPTS) {
                throw StatusTranslator.translate(failed.get().getError());
            }
        }
    }

    private <ReqT, RespT> RespT call(MethodDescriptor<ReqT, RespT> method, ReqT request) {
        return Futures.await(caller.read(method, request));
    }
}
